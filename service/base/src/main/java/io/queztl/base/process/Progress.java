package io.queztl.base.process;

import io.queztl.linux.Terminal;
import java.io.PrintStream;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reports slow steps on standard error, one line each. On a terminal, the current line shows the
 * elapsed seconds until the next step or {@link #end}.
 */
public final class Progress implements Consumer<String> {
    private static final int STANDARD_ERROR = 2;
    private static final long FIRST_MILLIS = 2000;
    private static final int ROOM_FOR_SECONDS = 10;

    /** The instance whose line is unfinished. Static, because a process has one standard error. */
    private static @Nullable Progress open;

    private final PrintStream err;
    private final int columns;
    private String line = "";
    private long started;

    public Progress(HostIo io) {
        err = io.err();
        columns = io.terminal() == null ? 0 : new Terminal(STANDARD_ERROR).size().columns();
    }

    /** Reports the next step. */
    @Override
    public void accept(String what) {
        synchronized (Progress.class) {
            end();
            line = "queztl: " + what + " ...";
            if (line.length() + ROOM_FOR_SECONDS > columns) {
                err.println(line);
                return;
            }
            err.print(line);
            err.flush();
            started = System.nanoTime();
            open = this;
            Thread.ofPlatform().daemon().name("queztl-progress").start(() -> count(started));
        }
    }

    private void count(long start) {
        long wait = FIRST_MILLIS;
        while (true) {
            try {
                Thread.sleep(wait);
            } catch (InterruptedException e) {
                return;
            }
            wait = 1000;
            synchronized (Progress.class) {
                if (open != this || started != start) {
                    return;
                }
                long seconds = (System.nanoTime() - start) / 1_000_000_000;
                err.print("\r%s %d s".formatted(line, seconds));
                err.flush();
            }
        }
    }

    /**
     * Finishes the current line, if any. Call it before writing anything else to standard error.
     */
    public static void end() {
        synchronized (Progress.class) {
            Progress last = open;
            open = null;
            if (last != null) {
                last.err.println();
            }
        }
    }
}
