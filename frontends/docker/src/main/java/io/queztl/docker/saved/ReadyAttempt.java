package io.queztl.docker.saved;

import io.queztl.base.process.IdleCpu;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The work on one missing ready snapshot, as the starts that wait for it see it. Thread-safe. */
final class ReadyAttempt {
    private static final String PENDING = "its snapshot is still being made";

    /** How long a hasty start waits for a registry's index, and for a download. */
    private static final Duration SEARCH = Duration.ofSeconds(2);

    private static final Duration DOWNLOAD = Duration.ofSeconds(15);

    /** The container's runner is busy by then. */
    private static final Duration HEAD_START = Duration.ofSeconds(1);

    private static final Duration BUSY_LIMIT = Duration.ofSeconds(30);

    // Each completes when its starts stop waiting, with the reason if there is no snapshot.
    private final CompletableFuture<String> hasty = new CompletableFuture<>();
    private final CompletableFuture<String> patient = new CompletableFuture<>();
    private final CompletableFuture<String> ended = new CompletableFuture<>();

    private volatile boolean downloads;
    private volatile boolean awaited;

    /**
     * @param awaited whether its first start waits for a twin
     */
    ReadyAttempt(boolean awaited) {
        this.awaited = awaited;
    }

    /** Waits for a download, but not for a twin. */
    String awaitDownload() {
        return hasty.completeOnTimeout(PENDING, DOWNLOAD.toSeconds(), TimeUnit.SECONDS).join();
    }

    /** Waits a limited time, and only while the twin makes progress. */
    String await(Duration patience) {
        awaited = true;
        return patient.completeOnTimeout(PENDING, patience.toSeconds(), TimeUnit.SECONDS).join();
    }

    /** Waits for the end; twins and downloads have their own time limits. */
    String awaitEnd() {
        awaited = true;
        return ended.join();
    }

    /** A registry is being asked. */
    void searching() {
        CompletableFuture.delayedExecutor(SEARCH.toSeconds(), TimeUnit.SECONDS)
                .execute(() -> {
                    if (!downloads) {
                        hasty.complete(PENDING);
                    }
                });
    }

    void found() {
        downloads = true;
    }

    /**
     * The twin has its copy of the container's files. Unless a start waits for it, this lets the
     * container go first.
     */
    void twinCreated() throws InterruptedException {
        hasty.complete(PENDING);
        if (!awaited) {
            Thread.sleep(HEAD_START);
            boolean _ = IdleCpu.awaitQuiet(BUSY_LIMIT, () -> awaited);
        }
    }

    /** Whether a start waits for the twin, or has. */
    boolean isAwaited() {
        return awaited;
    }

    /** The twin has been idle for a while without being ready. */
    void stalled() {
        patient.complete(PENDING);
    }

    void end(String reason) {
        hasty.complete(reason);
        patient.complete(reason);
        ended.complete(reason);
    }
}
