package io.queztl.cluster.content;

import java.io.InterruptedIOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Counts the bytes of a series of uploads, limits their rate, and lets another thread end them. */
public final class TransferMeter {
    private static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final double NANOS = 1e9;

    private final long bytesPerSecond;
    private final Listener listener;
    private final CountDownLatch cancelled = new CountDownLatch(1);
    private long sent;
    private long expected;
    private long reported = System.nanoTime() - REPORT_NANOS;

    /** When the bytes sent so far have used up their time. */
    private long due = System.nanoTime();

    /** Receives progress, on the thread that sends. */
    @FunctionalInterface
    public interface Listener {
        /** Called at most ten times a second. */
        void progress(long sentBytes, long remainingBytes);
    }

    /**
     * @param bytesPerSecond 0 for no limit
     */
    public TransferMeter(long bytesPerSecond, Listener listener) {
        this.bytesPerSecond = bytesPerSecond;
        this.listener = listener;
    }

    /** Announces about how many further bytes will be sent. */
    public void expect(long bytes) {
        expected = Math.max(expected, sent) + bytes;
    }

    /** Returns the bytes sent so far. */
    public long sentBytes() {
        return sent;
    }

    /** Makes the current upload and all later ones fail. */
    public void cancel() {
        cancelled.countDown();
    }

    /** Counts bytes that are about to be sent, and waits for their turn. */
    void add(int bytes) throws InterruptedIOException {
        long now = System.nanoTime();
        if (bytesPerSecond > 0) {
            due = Math.max(due, now - REPORT_NANOS) + (long) (bytes * NANOS / bytesPerSecond);
        }
        try {
            if (cancelled.await(due - now, TimeUnit.NANOSECONDS)) {
                throw new InterruptedIOException("the transfer was cancelled");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the transfer was interrupted");
        }
        sent += bytes;
        if (now - reported >= REPORT_NANOS) {
            reported = now;
            listener.progress(sent, Math.max(0, expected - sent));
        }
    }
}
