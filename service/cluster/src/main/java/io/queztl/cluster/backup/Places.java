package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.backup.MissingPlaceException;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.Storages;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Opens places, and creates each once. A place that the node or its cluster has used is never
 * created again except by {@code backup init}: it is missing because its storage is. Thread-safe.
 */
final class Places {
    /** Longer than a creation can take. The claim of a node that has died ends after it. */
    private static final Duration CLAIM = Duration.ofMinutes(11);

    private static final Duration POLL = Duration.ofMillis(200);

    private final Storages storages;
    private final InstantSource clock;
    private final SharedBook book;
    private final Members members;

    /** The keys of the places that a thread of this node is creating. */
    private final Set<String> creating = ConcurrentHashMap.newKeySet();

    /** By the place's key. */
    private final Map<String, Claim> claims = new HashMap<>(); // guarded by this

    private record Claim(String member, long nanos) {}

    /** How a place is opened. */
    enum Mode {
        /** It must exist. */
        EXISTING,
        /** It must exist, and nothing is read from a cache. */
        UNCACHED,
        /** It is created if it has never been used. */
        FIRST_USE,
        /** It is created if it is missing. */
        INIT
    }

    Places(Storages storages, InstantSource clock, SharedBook book, Members members) {
        this.storages = storages;
        this.clock = clock;
        this.book = book;
        this.members = members;
    }

    @FunctionalInterface
    interface Work<T extends @Nullable Object> {
        T run(Repository repository, BackupJob job) throws IOException, InterruptedException;
    }

    /**
     * Opens a place, and waits for work on it.
     *
     * @param what stands between "cannot" and the place in an error message
     */
    <T extends @Nullable Object> T run(String what, BackupPlace place, Mode mode, Work<T> work)
            throws InterruptedException {
        return run(new BackupJob(), what, place, mode, work);
    }

    /** Likewise, as a job that others can watch. */
    <T extends @Nullable Object> T run(
            BackupJob job, String what, BackupPlace place, Mode mode, Work<T> work)
            throws InterruptedException {
        return job.<T>run(
                "cannot %s %s: ".formatted(what, place),
                () -> {
                    try (Repository repository = open(place, mode, job)) {
                        remember(place);
                        return work.run(repository, job);
                    }
                });
    }

    private Repository open(BackupPlace place, Mode mode, BackupJob job)
            throws IOException, InterruptedException {
        try {
            return list(place, mode, job);
        } catch (MissingPlaceException e) {
            if (mode == Mode.EXISTING || mode == Mode.UNCACHED) {
                throw e;
            }
        }
        String key = place.key();
        await(() -> creating.add(key), job);
        try {
            boolean agreed = claimEverywhere(key, job);
            try {
                return list(place, mode, job);
            } catch (MissingPlaceException e) {
                if (mode == Mode.FIRST_USE) {
                    requireNew(key, agreed, e);
                }
            }
            storages.create(place, job);
            remember(place);
            book.exchange();
        } finally {
            releaseEverywhere(key);
            creating.remove(key);
        }
        return list(place, mode, job);
    }

    private Repository list(BackupPlace place, Mode mode, BackupJob job) throws IOException {
        return new Repository(storages.open(place, mode == Mode.UNCACHED, job), clock, job);
    }

    private void requireNew(String key, boolean agreed, MissingPlaceException missing)
            throws IOException {
        book.exchange();
        if (book.read().places().contains(key)) {
            throw new IOException(
                    Reasons.of(missing)
                            + "; it has been used before, so only 'queztl backup init' creates it again");
        }
        if (!agreed) {
            throw new IOException(
                    "it does not exist, and too few nodes answer to tell whether it is new; if it is, run 'queztl backup init'");
        }
    }

    private void remember(BackupPlace place) {
        try {
            book.edit(known -> known.with(place));
        } catch (CommandException e) {
            Log.warn(
                    Places.class,
                    "cannot record the place " + place,
                    e,
                    "a backup may create it again when it is not mounted");
        }
    }

    private static void await(BooleanSupplier condition, BackupJob job)
            throws IOException, InterruptedException {
        long end = System.nanoTime() + 2 * CLAIM.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("another command is still creating it; check the place");
            }
            job.beat();
            Thread.sleep(POLL);
        }
    }

    /**
     * Asks the members in the order of their names, so that two creators cannot wait for each
     * other; returns whether a majority has answered.
     */
    private boolean claimEverywhere(String key, BackupJob job)
            throws IOException, InterruptedException {
        if (!(members.cluster() instanceof Cluster cluster)) {
            return true;
        }
        String self = cluster.self();
        Set<String> all = new TreeSet<>(members.others());
        all.add(self);
        Set<String> silent = new HashSet<>();
        for (String member : all) {
            await(
                    () -> {
                        if (member.equals(self)) {
                            return claim(key, self);
                        }
                        Boolean granted = members.ask(member, peer -> peer.claim(key, self));
                        if (granted == null) {
                            silent.add(member);
                        }
                        return granted == null || granted;
                    },
                    job);
        }
        return 2 * silent.size() < all.size();
    }

    private void releaseEverywhere(String key) {
        if (members.cluster() instanceof Cluster cluster) {
            release(key, cluster.self());
            for (String member : members.others()) {
                members.ask(
                        member,
                        peer -> {
                            peer.release(key, cluster.self());
                            return true;
                        });
            }
        }
    }

    synchronized boolean claim(String key, String member) {
        long now = System.nanoTime();
        claims.values().removeIf(claim -> now - claim.nanos() > CLAIM.toNanos());
        if (claims.get(key) instanceof Claim other && !other.member().equals(member)) {
            return false;
        }
        claims.put(key, new Claim(member, now));
        return true;
    }

    synchronized void release(String key, String member) {
        if (claims.get(key) instanceof Claim claim && claim.member().equals(member)) {
            claims.remove(key);
        }
    }
}
