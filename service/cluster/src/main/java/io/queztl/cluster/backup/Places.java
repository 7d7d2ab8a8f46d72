package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.BackupChange;
import io.queztl.cluster.state.ClusterState;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.backup.MissingPlaceException;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.Storages;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Opens places, and creates each once. A place that the node or its cluster has used is never
 * created again except by {@code backup init}: it is missing because its storage is. Thread-safe.
 */
final class Places {
    /** Longer than a creation can take. After it, a member takes over from another. */
    private static final Duration CREATION = Duration.ofMinutes(11);

    /** Likewise, from a member that is silent. */
    private static final Duration SILENT_CREATION = Duration.ofMinutes(1);

    private static final Duration POLL = Duration.ofMillis(200);

    private final Storages storages;
    private final InstantSource clock;
    private final ScheduleStore book;
    private final Members members;

    /** The keys of the places that a thread of this node is creating. */
    private final Set<String> creating = ConcurrentHashMap.newKeySet();

    /** What the cluster knows of a missing place. */
    private enum Claim {
        UNUSED,
        USED,
        NO_QUORUM
    }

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

    Places(Storages storages, InstantSource clock, ScheduleStore book, Members members) {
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

    /** Checks that this node reaches a place, and creates one that has never been used. */
    void prepare(BackupPlace place) throws InterruptedException {
        run("schedule backups to", place, Mode.FIRST_USE, (_, _) -> true);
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
        long begun = System.nanoTime();
        while (!creating.add(key)) {
            pause(begun, job);
        }
        Cluster cluster = members.cluster();
        try {
            Claim claim = cluster == null ? Claim.UNUSED : claim(cluster, key, job);
            try {
                return list(place, mode, job);
            } catch (MissingPlaceException e) {
                if (mode == Mode.FIRST_USE) {
                    requireNew(book.read().places().contains(key) ? Claim.USED : claim, e);
                }
            }
            storages.create(place, job);
            remember(place);
            tell(cluster, new BackupChange.RememberPlace(key));
        } finally {
            if (cluster != null && cluster.self().equals(creator(cluster.store().current(), key))) {
                tell(cluster, new BackupChange.PassPlace(key, cluster.self(), null));
            }
            creating.remove(key);
        }
        return list(place, mode, job);
    }

    private Repository list(BackupPlace place, Mode mode, BackupJob job) throws IOException {
        return new Repository(storages.open(place, mode == Mode.UNCACHED, job), clock, job);
    }

    private static void requireNew(Claim claim, MissingPlaceException missing) throws IOException {
        if (claim == Claim.USED) {
            throw new IOException(
                    Reasons.of(missing)
                            + "; it has been used before, so only 'queztl backup init' creates it again");
        }
        if (claim == Claim.NO_QUORUM) {
            throw new IOException(
                    "it does not exist, and too few nodes answer to tell whether it is new; if it is, run 'queztl backup init'");
        }
    }

    private void remember(BackupPlace place) {
        try {
            book.remember(place);
        } catch (CommandException e) {
            Log.warn(
                    Places.class,
                    "cannot record the place " + place,
                    e,
                    "a backup may create it again when it is not mounted");
        }
    }

    private static void pause(long begun, BackupJob job) throws IOException, InterruptedException {
        if (System.nanoTime() - begun > 2 * CREATION.toNanos()) {
            throw new IOException("another command is still creating it; check the place");
        }
        job.beat();
        Thread.sleep(POLL);
    }

    private static @Nullable String creator(ClusterState state, String key) {
        return state.settings().place(key).creator();
    }

    /** Waits until this member alone may create a place. */
    private Claim claim(Cluster cluster, String key, BackupJob job)
            throws IOException, InterruptedException {
        long begun = System.nanoTime();
        try {
            ClusterState state = cluster.store().latest();
            if (!ScheduleStore.isReplicated(cluster, state)) {
                return Claim.UNUSED; // the members with 0.5.0 send their places to the book
            }
            while (!cluster.self().equals(creator(state, key))) {
                String other = creator(state, key);
                if (other == null
                        || System.nanoTime() - begun
                                > (members.isAlive(other) ? CREATION : SILENT_CREATION).toNanos()) {
                    state =
                            cluster.store()
                                    .commit(new BackupChange.PassPlace(key, other, cluster.self()));
                } else {
                    pause(begun, job);
                    state = cluster.store().current();
                }
            }
            return state.settings().place(key).used() ? Claim.USED : Claim.UNUSED;
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
            return Claim.NO_QUORUM;
        }
    }

    /** Commits a change that the {@link BackupPart} repeats if this fails. */
    private static void tell(@Nullable Cluster cluster, BackupChange change)
            throws InterruptedException {
        try {
            if (cluster != null && ScheduleStore.isReplicated(cluster, cluster.store().current())) {
                cluster.store().commit(change);
            }
        } catch (CommandException e) {
            Log.debug(Places.class, "recording the creation of a place", e);
        }
    }

    /** Gives up the rights to create places that no thread of this node uses. */
    void releaseAbandoned(Cluster cluster, ClusterState state) throws InterruptedException {
        for (String key : state.settings().places().keySet()) {
            if (cluster.self().equals(creator(state, key)) && creating.add(key)) {
                try {
                    cluster.store().commit(new BackupChange.PassPlace(key, cluster.self(), null));
                } finally {
                    creating.remove(key);
                }
            }
        }
    }
}
