package io.queztl.store.vm;

import io.queztl.api.LogMark;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/**
 * Writes the log of a background VM, and marks who wrote each line and when. A mark is written
 * before its bytes, so that a reader of the bytes finds it. Any thread may write.
 */
public final class LogWriter {
    /** Lines that follow each other more closely share a mark. */
    private static final Duration RESOLUTION = Duration.ofMillis(1);

    private final OutputStream target;
    private final InstantSource clock;

    // All guarded by this.
    private @Nullable Path log;
    private @Nullable LogMark last;
    private long end;
    private boolean withinLine;

    /**
     * Creates a writer that sets no marks until {@link #mark} is called.
     *
     * @param target appends to the log, unbuffered
     */
    public LogWriter(OutputStream target, InstantSource clock) {
        this.target = target;
        this.clock = clock;
    }

    /** Names the file that the target appends to from now on; null to set no more marks. */
    public synchronized void mark(@Nullable Path file) {
        log = file;
        last = null;
    }

    /** Appends bytes that are not from the streams of the guest's command. */
    public void write(LogMark.Source source, byte[] bytes, int start, int length)
            throws IOException {
        write(source, false, bytes, start, length);
    }

    private synchronized void write(
            LogMark.Source source, boolean command, byte[] bytes, int start, int length)
            throws IOException {
        if (length == 0) {
            return;
        }
        if (log != null) {
            // The JVM also writes to the log, and the user may truncate it.
            long offset = log.toFile().length();
            LogMark mark = new LogMark(offset, source, clock.instant(), command);
            if (offset != end || isNeeded(mark, bytes, start, length)) {
                append(log, mark);
            }
            end = offset + length;
        }
        withinLine = bytes[start + length - 1] != '\n';
        target.write(bytes, start, length);
    }

    private boolean isNeeded(LogMark mark, byte[] bytes, int start, int length) {
        if (last == null || last.source() != mark.source() || last.command() != mark.command()) {
            return true;
        }
        boolean startsLine = !withinLine;
        for (int i = start; i < start + length - 1 && !startsLine; i++) {
            startsLine = bytes[i] == '\n';
        }
        return startsLine && Math.abs(mark.nanos() - last.nanos()) >= RESOLUTION.toNanos();
    }

    private void append(Path file, LogMark mark) {
        try {
            LogMarks.append(file, mark);
            last = mark;
        } catch (IOException e) {
            // The output matters more than its time. The next write tries again.
            last = null;
        }
    }

    /** Returns the command's output or errors, or a stream for Queztl's messages. */
    public OutputStream stream(LogMark.Source source) {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                LogWriter.this.write(
                        source, source != LogMark.Source.MESSAGE, bytes, start, length);
            }
        };
    }
}
