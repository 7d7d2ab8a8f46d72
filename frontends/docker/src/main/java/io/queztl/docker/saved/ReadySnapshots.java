package io.queztl.docker.saved;

import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.snapshot.ReadyStore;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.snapshot.SnapshotManifest;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Finds ready snapshots. One that is missing is fetched from a registry, or made by one {@link
 * Twin}. Thread-safe.
 */
final class ReadySnapshots {
    /** For this long, a twin that has proved unsuitable is not tried again. */
    private static final Duration RETRY = Duration.ofHours(1);

    private static final int MAX_TWINS = 8;
    private static final Duration FETCH_LIMIT = Duration.ofMinutes(10);

    private final ReadyStore store;
    private final Semaphore twins = new Semaphore(MAX_TWINS);
    private final Map<String, ReadyAttempt> attempts = new ConcurrentHashMap<>();

    /** The keys whose snapshots have failed here, so that they are not fetched again. */
    private final Set<String> failed = ConcurrentHashMap.newKeySet();

    /** By key: the sizes and times that a snapshot's files had when they were verified. */
    private final Map<String, Set<String>> verified = new ConcurrentHashMap<>();

    ReadySnapshots(Home home) {
        store = new ReadyStore(home);
    }

    /** Returns the folder of an intact snapshot, or null. A damaged one is deleted. */
    synchronized @Nullable Path find(String key) {
        Path folder = store.find(key);
        try {
            if (folder != null) {
                Set<String> stamp = stamp(folder);
                if (!stamp.equals(verified.get(key))) {
                    SavedContainer.verify(folder);
                    verified.put(key, stamp);
                }
            }
            return folder;
        } catch (IOException e) {
            remove(key);
            return null;
        }
    }

    private static Set<String> stamp(Path folder) throws IOException {
        Set<String> lines = new HashSet<>();
        try (DirectoryStream<Path> files =
                Files.newDirectoryStream(folder, file -> !file.endsWith("used"))) {
            for (Path file : files) {
                lines.add(FileIdentity.of(file));
            }
        }
        return lines;
    }

    /** Deletes a snapshot that does not start. If a registry has sent it, a twin makes the next. */
    void discard(String key) {
        if (store.find(key) instanceof Path folder && SavedContainer.isFetched(folder)) {
            failed.add(key);
        }
        remove(key);
    }

    private void remove(String key) {
        verified.remove(key);
        store.remove(key);
    }

    /**
     * Begins the work on a missing snapshot, unless that is under way.
     *
     * @param awaited whether the caller is going to wait for a twin
     */
    ReadyAttempt request(TwinPlan plan, ReadyKey.Digests key, boolean awaited) {
        ReadyAttempt own = new ReadyAttempt(awaited);
        if (attempts.putIfAbsent(key.own(), own) instanceof ReadyAttempt other) {
            return other;
        }
        Thread.ofVirtual().name("queztl-docker-twin").start(() -> make(plan, key, own));
        return own;
    }

    private void make(TwinPlan plan, ReadyKey.Digests digests, ReadyAttempt attempt) {
        String key = digests.own();
        String reason = "its snapshot was deleted";
        Duration kept = Duration.ZERO;
        boolean admitted = twins.tryAcquire();
        try {
            if (!admitted) {
                reason = "%d other snapshots are being made".formatted(MAX_TWINS);
            } else if (store.find(key) == null && !fetch(plan, digests, attempt)) {
                store.add(key, folder -> Twin.save(plan, key, folder, attempt));
            }
        } catch (UnsuitableException e) {
            reason = String.valueOf(e.getMessage());
            kept = RETRY;
        } catch (IOException | InterruptedException | RuntimeException e) {
            reason = "its snapshot could not be made: " + e.getMessage();
        } finally {
            if (admitted) {
                twins.release();
            }
            if (kept.isZero()) {
                attempts.remove(key);
            } else {
                CompletableFuture.delayedExecutor(kept.toSeconds(), TimeUnit.SECONDS)
                        .execute(() -> attempts.remove(key));
            }
            attempt.end(reason);
        }
    }

    /** Returns false if no registry has a usable snapshot. */
    private boolean fetch(TwinPlan plan, ReadyKey.Digests key, ReadyAttempt attempt)
            throws InterruptedException {
        if (!(key.shared() instanceof String shared) || failed.contains(key.own())) {
            return false;
        }
        FutureTask<Boolean> work =
                new FutureTask<>(() -> {
                    if (!(ReadyRegistry.toSearch(plan) instanceof ReadyRegistry registry)) {
                        return false;
                    }
                    attempt.searching();
                    return fetch(registry, plan, shared, key.own(), attempt);
                });
        Thread.ofVirtual().name("queztl-docker-ready").start(work);
        try {
            return work.get(FETCH_LIMIT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            work.cancel(true);
            failed.add(key.own());
            Log.warn(
                    ReadySnapshots.class,
                    "cannot fetch the ready snapshot of container " + plan.container().vm().title(),
                    Objects.requireNonNullElse(e.getCause(), e),
                    "a twin makes one instead; push it again, or check the registry");
            return false;
        }
    }

    private boolean fetch(
            ReadyRegistry registry, TwinPlan plan, String shared, String key, ReadyAttempt attempt)
            throws IOException, InterruptedException {
        if (!(registry.find(shared, ReadySize.of(plan.spec())) instanceof String manifest)) {
            return false;
        }
        attempt.found();
        store.<IOException>add(key, folder -> registry.fetch(manifest, plan, folder));
        if (store.find(key) instanceof Path folder) {
            verified.put(key, stamp(folder));
        }
        return true;
    }

    /** Pushes a snapshot that this node has made; one from the registry is there already. */
    void push(ReadyRegistry registry, Path folder, String shared)
            throws IOException, InterruptedException {
        ReadySize size = ReadySize.of(SnapshotManifest.read(folder, registry.home()).spec());
        if (!SavedContainer.isFetched(folder) || registry.find(shared, size) == null) {
            store.<IOException>withTemporary(
                    work -> registry.push(folder, shared, size, Files.createDirectory(work)));
        }
    }
}
