package io.queztl.base.process;

import io.queztl.base.DebugLog;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Carries an {@link InputSource} to a program, on a thread of its own. */
public final class InputPump {
    private static final int READ_BYTES = 256 << 10;
    private static final long LONGEST_PAUSE = 100;

    /** The program's end. */
    public interface Reader {
        /** Gives it bytes; may wait. */
        void input(byte[] bytes, int length) throws IOException, InterruptedException;

        /** There are no more. */
        void endInput() throws IOException, InterruptedException;

        /** How many it has read. */
        long consumed();

        /** Waits until it has read more than so many, or has ended; false once it has. */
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

    /** Starts it. */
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
                // Not guarded: it may wait for ever, and then there is nothing to take.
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
            // The program has ended, or there is nothing to read any more.
            DebugLog.ended(InputPump.class, "a program's input", e);
            end();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void end() {
        try {
            reader.endInput();
        } catch (IOException e) {
            // It has ended.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Takes what the program has read since the last time; returns the whole. */
    private synchronized long take() throws IOException {
        long now = reader.consumed();
        if (!finished && now > taken) {
            source.take(now - taken);
            taken = now;
        }
        return taken;
    }

    /** The program has ended: what it has read is taken, and nothing more. */
    public static void finish(@Nullable InputPump pump) {
        if (pump != null) {
            try {
                pump.take();
                synchronized (pump) {
                    pump.finished = true;
                }
            } catch (IOException e) {
                // Whoever reads next sees it.
            }
        }
    }
}
