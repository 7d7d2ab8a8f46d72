package io.queztl.cli.migration;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Terminal;
import java.io.PrintStream;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Shows migrations on standard error. A terminal gets one line that is redrawn; a pipe gets a line
 * for each phase, and another every few seconds.
 */
final class ProgressView implements Consumer<MigrationProgress>, AutoCloseable {
    private static final int STANDARD_ERROR = 2;
    private static final long PIPE_INTERVAL = TimeUnit.SECONDS.toNanos(5);
    private static final String CLEAR_LINE = "\r\033[K";
    private static final double MIB = 1 << 20;

    private final PrintStream err;
    private final int columns;
    private String phase = "";
    private long printed;
    private boolean drawn;

    ProgressView(HostIo io) {
        err = io.err();
        columns = io.terminal() == null ? 0 : new Terminal(STANDARD_ERROR).size().columns();
    }

    @Override
    public synchronized void accept(MigrationProgress progress) {
        String line = "queztl: " + text(progress);
        String now = progress.vm() + " " + progress.phase();
        if (columns > 0) {
            err.print(CLEAR_LINE + line.substring(0, Math.min(line.length(), columns - 1)));
            err.flush();
            drawn = true;
        } else if (!now.equals(phase) || System.nanoTime() - printed > PIPE_INTERVAL) {
            err.println(line);
            printed = System.nanoTime();
        }
        phase = now;
    }

    private static String text(MigrationProgress progress) {
        StringBuilder text = new StringBuilder(progress.vm()).append(": ").append(progress.phase());
        if (progress.round() > 0) {
            text.append(", round ").append(progress.round());
        }
        if (progress.sentBytes() > 0 || progress.remainingBytes() > 0) {
            text.append(
                    ", %s sent, %s left"
                            .formatted(
                                    size(progress.sentBytes()), size(progress.remainingBytes())));
        }
        if (progress.throttlePercent() > 0) {
            text.append(", guest throttled by %d%%".formatted(progress.throttlePercent()));
        }
        return text.toString();
    }

    private static String size(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / MIB);
    }

    /** Prints a line of its own. */
    synchronized void println(String line) {
        close();
        err.println(line);
    }

    /** Removes the terminal's line. */
    @Override
    public synchronized void close() {
        if (drawn) {
            err.print(CLEAR_LINE);
            err.flush();
            drawn = false;
        }
    }
}
