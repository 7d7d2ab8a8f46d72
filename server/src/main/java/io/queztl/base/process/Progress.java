package io.queztl.base.process;

import io.queztl.linux.Terminal;
import java.io.PrintStream;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What takes long, a line each on standard error. On a terminal the last line counts the seconds
 * until the next one, or until {@link #end}; anywhere else lines are just lines.
 */
public final class Progress implements Consumer<String> {
    private static final int STANDARD_ERROR = 2;
    private static final long FIRST_MILLIS = 2000;
    private static final int ROOM_FOR_SECONDS = 10;

    /** The one whose line has no end yet; a process has one standard error. */
    private static @Nullable Progress open;

    private final PrintStream err;
    private final int columns;
    private String line = "";
    private long started;

    public Progress(HostIo io) {
        err = io.err();
        columns = io.terminal() == null ? 0 : new Terminal(STANDARD_ERROR).size().columns();
    }

    /** Says what is done from now on. */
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

    /** Ends the line that there may be, before anybody else writes. */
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
