package io.queztl.docker.saved;

import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.store.snapshot.ReadyStore;
import io.queztl.store.snapshot.SavedContainer;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Finds ready snapshots, and has one {@link Twin} make each that is missing. Thread-safe. */
final class ReadySnapshots {
    /** For this long, a twin that has proved unsuitable is not tried again. */
    private static final Duration RETRY = Duration.ofHours(1);

    private static final int MAX_TWINS = 8;
    private static final String PENDING = "its snapshot is still being made";

    private final ReadyStore store;
    private final Semaphore twins = new Semaphore(MAX_TWINS);

    /** By key. Each completes when starts stop waiting, with the reason if there is no snapshot. */
    private final Map<String, CompletableFuture<String>> attempts = new ConcurrentHashMap<>();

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
            discard(key);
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

    void discard(String key) {
        verified.remove(key);
        store.remove(key);
    }

    /** Waits a limited time for a new snapshot. After that, its twin continues for later starts. */
    Path await(TwinPlan plan, String key, Duration patience) throws UnsuitableException {
        CompletableFuture<String> own = new CompletableFuture<>();
        CompletableFuture<String> other = attempts.putIfAbsent(key, own);
        if (other == null) {
            Thread.ofVirtual().name("queztl-docker-twin").start(() -> make(plan, key, own));
        }
        String reason =
                (other == null ? own : other)
                        .completeOnTimeout(PENDING, patience.toSeconds(), TimeUnit.SECONDS)
                        .join();
        if (find(key) instanceof Path folder) {
            return folder;
        }
        throw new UnsuitableException(reason);
    }

    private void make(TwinPlan plan, String key, CompletableFuture<String> attempt) {
        String reason = "its snapshot was deleted";
        boolean admitted = twins.tryAcquire();
        try {
            if (!admitted) {
                reason = "%d other snapshots are being made".formatted(MAX_TWINS);
            } else if (store.find(key) == null) {
                store.add(
                        key,
                        folder -> Twin.save(plan, key, folder, () -> attempt.complete(PENDING)));
            }
        } catch (UnsuitableException e) {
            reason = String.valueOf(e.getMessage());
            attempts.put(key, CompletableFuture.completedFuture(reason));
            CompletableFuture.delayedExecutor(RETRY.toSeconds(), TimeUnit.SECONDS)
                    .execute(() -> attempts.remove(key));
        } catch (IOException | InterruptedException | RuntimeException e) {
            reason = "its snapshot could not be made: " + e.getMessage();
        } finally {
            if (admitted) {
                twins.release();
            }
            attempts.remove(key, attempt);
            attempt.complete(reason);
        }
    }
}
