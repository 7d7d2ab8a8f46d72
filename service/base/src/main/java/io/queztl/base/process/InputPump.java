package io.queztl.base.process;

import io.queztl.linux.Log;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Copies an {@link InputSource} to a guest program, on its own thread. */
public final class InputPump {
    private static final int READ_BYTES = 256 << 10;
    private static final long LONGEST_PAUSE = 100;

    /** The receiving program. */
    public interface Reader {
        /** Sends bytes to the program; may block. */
        void input(byte[] bytes, int length) throws IOException, InterruptedException;

        /** Signals end of input. */
        void endInput() throws IOException, InterruptedException;

        /** Returns how many bytes the program has read. */
        long consumed();

        /**
         * Waits until the program has read more than {@code bytes}; returns false once it has
         * exited.
         */
        boolean awaitConsumed(long bytes, long millis) throws InterruptedException;
    }

    private final InputSource source;
    private final Reader reader;
    private long taken; // guarded by this
    private boolean finished; // guarded by this

    private InputPump(InputSource source, Reader reader) {
        this.source = source;
        this.reader = reader;
    }

    /** Starts the copying thread. */
    public static InputPump start(InputSource source, Reader reader) {
        InputPump pump = new InputPump(source, reader);
        Thread.ofPlatform().daemon().name("queztl-stdin").start(pump::run);
        return pump;
    }

    private void run() {
        byte[] buffer = new byte[READ_BYTES];
        long sent = 0;
        long pause = 1;
        try {
            for (; ; ) {
                long skip = sent - take();
                // Outside the lock: this may block forever, but only when there is nothing to
                // consume.
                int n = source.peek(buffer, skip);
                if (n < 0) {
                    reader.endInput();
                    return;
                }
                if (n > 0) {
                    reader.input(buffer, n);
                    sent += n;
                    pause = 1;
                } else if (!reader.awaitConsumed(reader.consumed(), pause)) {
                    return;
                } else {
                    pause = Math.min(2 * pause, LONGEST_PAUSE);
                }
            }
        } catch (IOException e) {
            // The program has exited, or the input failed.
            Log.debug(InputPump.class, "a program's input", e);
            end();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void end() {
        try {
            reader.endInput();
        } catch (IOException e) {
            // The program has exited.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Consumes what the program has read since the last call, and returns the total. */
    private synchronized long take() throws IOException {
        long now = reader.consumed();
        if (!finished && now > taken) {
            source.take(now - taken);
            taken = now;
        }
        return taken;
    }

    /** Called when the program has exited: consumes exactly what it has read. */
    public static void finish(@Nullable InputPump pump) {
        if (pump != null) {
            try {
                pump.take();
                synchronized (pump) {
                    pump.finished = true;
                }
            } catch (IOException e) {
                // The next reader of the input sees those bytes again.
            }
        }
    }
}
