package io.queztl.runner.agent;

import io.queztl.base.DebugLog;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Carries what a program prints to a stream of the host, on a thread of its own that starts with
 * the first byte. {@link #offer} never waits: whoever prints is held back by what {@link Listener}
 * hears.
 */
final class StreamWriter {
    private static final int FIRST_BYTES = 8 << 10;

    /** Told on the thread that writes. */
    interface Listener {
        /** So many bytes more were written, or dropped because nobody takes them. */
        void written(int bytes);

        /** The stream takes nothing any more. */
        void failed();
    }

    private final String name;
    private final OutputStream stream;
    private final int limit;
    private final Listener listener;
    private final CompletableFuture<Boolean> drained = new CompletableFuture<>();
    // guarded by this
    private byte[] waiting = new byte[0];
    private int count;
    private boolean ended;
    private @Nullable Thread thread;
    private @Nullable IOException failure;

    /**
     * @param limit how many bytes wait at most; more are dropped
     */
    StreamWriter(String name, OutputStream stream, int limit, Listener listener) {
        this.name = name;
        this.stream = stream;
        this.limit = limit;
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

    /** No more will come; what waits is still written. */
    synchronized void end() {
        ended = true;
        if (thread == null) {
            drained.complete(true);
        }
        notifyAll();
    }

    /** Completes once everything is written after {@link #end}. */
    CompletableFuture<Boolean> drained() {
        return drained;
    }

    /** Why the stream takes nothing any more; null as long as it does. */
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
                }
                write(bytes, length);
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
            DebugLog.ended(StreamWriter.class, "whoever reads what a program prints", e);
            listener.failed();
        }
    }
}
