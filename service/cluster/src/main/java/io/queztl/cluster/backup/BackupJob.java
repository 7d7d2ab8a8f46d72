package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Reasons;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Pulse;
import io.queztl.store.backup.Repository;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One operation on a place, on a thread of its own. That thread is never interrupted, which would
 * close the images that it shares with checkpoints; it learns of a cancellation by its pulse.
 */
final class BackupJob implements Pulse {
    private static final Duration STALLED = Duration.ofHours(1);

    private volatile long lastBeat = System.nanoTime();
    private volatile boolean cancelled;
    private volatile Runnable unblock = () -> {};

    @FunctionalInterface
    interface Work<T extends @Nullable Object> {
        T run(Repository repository, BackupJob job) throws IOException, InterruptedException;
    }

    /**
     * Opens a place, and waits for work on it.
     *
     * @param what stands between "cannot" and the place in an error message
     */
    static <T extends @Nullable Object> T run(
            String what, BackupPlace place, Home home, Repository.Mode mode, Work<T> work)
            throws InterruptedException {
        BackupJob job = new BackupJob();
        FutureTask<T> task =
                new FutureTask<>(() -> {
                    try (Repository repository = Repository.open(place, home, mode, job)) {
                        return work.run(repository, job);
                    }
                });
        Thread thread = Thread.ofPlatform().daemon().name("queztl-backup").start(task);
        String failed = "cannot %s %s: ".formatted(what, place);
        try {
            while (!thread.join(Duration.ofMinutes(1))) {
                if (System.nanoTime() - job.lastBeat > STALLED.toNanos()) {
                    throw new CommandException(
                            ErrorCode.HOST_FAILURE,
                            failed
                                    + "there was no progress for an hour; check the place and the VM.");
                }
            }
            return task.get();
        } catch (ExecutionException e) {
            throw failure(failed, Objects.requireNonNull(e.getCause()));
        } finally {
            job.cancelled = true;
            job.unblock.run();
        }
    }

    private static RuntimeException failure(String failed, Throwable cause) {
        return switch (cause) {
            case DamagedBackupException e ->
                    new CommandException(
                            ErrorCode.BAD_IMAGE,
                            failed
                                    + e.getMessage()
                                    + "; 'queztl backup verify' shows which backups are intact.",
                            e);
            case IOException e ->
                    new CommandException(ErrorCode.HOST_FAILURE, failed + reason(e) + ".", e);
            case RuntimeException e -> e;
            default -> new IllegalStateException(cause);
        };
    }

    private static String reason(IOException e) {
        String text = Reasons.withFile(e);
        return ForeignErrors.isFull(e) ? text + "; free some space and try again" : text;
    }

    /** Returns a receiver of clauses that passes them on as warnings. */
    static Consumer<String> warnings(Consumer<String> progress) {
        return clause -> progress.accept("queztl: warning: " + clause + ".");
    }

    /** Sets what ends a blocked read when the job is cancelled. */
    void onCancel(Runnable action) {
        unblock = action;
    }

    @Override
    public void beat() throws IOException {
        if (cancelled) {
            throw new InterruptedIOException("it was cancelled");
        }
        lastBeat = System.nanoTime();
    }
}
