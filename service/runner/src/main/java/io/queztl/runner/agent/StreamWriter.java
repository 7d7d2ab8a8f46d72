package io.queztl.runner.agent;

import io.queztl.linux.Log;
import io.queztl.machine.state.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Writes a program's output to a host stream, on a thread that starts with the first byte. {@link
 * #offer} never blocks; the {@link Listener} provides the flow control.
 */
final class StreamWriter {
    private static final int FIRST_BYTES = 8 << 10;

    /** Bounds the buffer of a guest that reboots again and again while nothing reads its output. */
    private static final int MOST_CARRIED_BYTES = 16 << 20;

    /** Called on the writing thread. */
    interface Listener {
        /** This many more bytes were written, or dropped because the stream has failed. */
        void written(int bytes);

        /** The stream has failed. */
        void failed();
    }

    private final String name;
    private final OutputStream stream;
    private final int window;
    private final Listener listener;
    private final CompletableFuture<Boolean> drained = new CompletableFuture<>();
    // guarded by this
    private byte[] waiting = new byte[0];
    private int limit;
    private int count;
    private byte[] writing = new byte[0];
    private int writingCount;
    private long offset;
    private boolean ended;
    private @Nullable Thread thread;
    private @Nullable IOException failure;

    /**
     * @param limit the most bytes to buffer; more are dropped
     */
    StreamWriter(String name, OutputStream stream, int limit, Listener listener) {
        this.name = name;
        this.stream = stream;
        this.limit = limit;
        window = limit;
        this.listener = listener;
    }

    synchronized void offer(byte[] bytes, int start, int length) {
        int n = Math.min(length, limit - count);
        if (ended || n <= 0) {
            return;
        }
        if (count + n > waiting.length) {
            int size = Math.max(Math.max(count + n, FIRST_BYTES), waiting.length * 2);
            waiting = Arrays.copyOf(waiting, Math.min(size, limit));
        }
        System.arraycopy(bytes, start, waiting, count, n);
        count += n;
        if (thread == null) {
            thread = Thread.ofPlatform().daemon().name("queztl-" + name).start(this::run);
        }
        notifyAll();
    }

    /** Makes room for a whole window behind the unwritten bytes, and returns their number. */
    synchronized int carryOver() {
        int unwritten = count + writingCount;
        limit = Math.max(count, window + Math.min(unwritten, MOST_CARRIED_BYTES));
        return unwritten;
    }

    /** Ends the input; buffered bytes are still written. */
    synchronized void end() {
        ended = true;
        if (thread == null) {
            drained.complete(true);
        }
        notifyAll();
    }

    /** Returns the bytes that are buffered or being written. */
    synchronized AgentSessionState.Unwritten unwritten() {
        byte[] bytes = Arrays.copyOf(writing, writingCount + count);
        System.arraycopy(waiting, 0, bytes, writingCount, count);
        return new AgentSessionState.Unwritten(offset, Bytes.of(bytes));
    }

    /** Continues a stream that another process has begun. */
    synchronized void continueAt(AgentSessionState.Unwritten rest) {
        offset = rest.offset();
        offer(rest.bytes().toArray(), 0, rest.bytes().size());
    }

    /** Waits until all that was offered is written; returns false on timeout. */
    synchronized boolean awaitIdle(long millis) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (count + writingCount > 0 && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return count + writingCount == 0;
    }

    /** Completes once everything is written after {@link #end}. */
    CompletableFuture<Boolean> drained() {
        return drained;
    }

    /** Why the stream failed; null if it has not. */
    synchronized @Nullable IOException failure() {
        return failure;
    }

    private void run() {
        byte[] spare = new byte[FIRST_BYTES];
        try {
            for (; ; ) {
                byte[] bytes;
                int length;
                synchronized (this) {
                    while (count == 0 && !ended) {
                        wait();
                    }
                    if (count == 0) {
                        return;
                    }
                    bytes = waiting;
                    length = count;
                    waiting = spare;
                    count = 0;
                    spare = bytes;
                    writing = bytes;
                    writingCount = length;
                }
                write(bytes, length);
                synchronized (this) {
                    offset += length;
                    writingCount = 0;
                    notifyAll();
                }
                listener.written(length);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            drained.complete(true);
        }
    }

    private void write(byte[] bytes, int length) {
        if (failure() != null) {
            return;
        }
        try {
            stream.write(bytes, 0, length);
            stream.flush();
        } catch (IOException e) {
            synchronized (this) {
                failure = e;
            }
            Log.debug(StreamWriter.class, "the reader of a program's output", e);
            listener.failed();
        }
    }
}
