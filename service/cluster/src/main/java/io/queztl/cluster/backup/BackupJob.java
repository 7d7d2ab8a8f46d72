package io.queztl.cluster.backup;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Reasons;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Pulse;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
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

    /**
     * Waits for the work, and cancels it when this thread is interrupted.
     *
     * @param failed the start of an error message
     */
    <T extends @Nullable Object> T run(String failed, Callable<T> work)
            throws InterruptedException {
        FutureTask<T> task = new FutureTask<>(work);
        Thread thread = Thread.ofPlatform().daemon().name("queztl-backup").start(task);
        try {
            while (!thread.join(Duration.ofMinutes(1))) {
                if (silence().compareTo(STALLED) > 0) {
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
            cancelled = true;
            unblock.run();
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

    /** Returns how long the work has made no progress. */
    Duration silence() {
        return Duration.ofNanos(System.nanoTime() - lastBeat);
    }

    /** Sets what ends a blocked read when the job is cancelled. */
    void onCancel(Runnable action) {
        unblock = action;
    }

    @Override
    public void beat() throws IOException {
        idle();
        lastBeat = System.nanoTime();
    }

    @Override
    public void idle() throws IOException {
        if (cancelled) {
            throw new InterruptedIOException("it was cancelled");
        }
    }
}
