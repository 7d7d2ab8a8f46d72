package io.queztl.store.vm;

import io.queztl.api.LogMark;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Writes the log of a background VM, and marks who wrote each line and when. A mark is written
 * before its bytes, so that a reader of the bytes finds it. Any thread may write.
 *
 * <p>Writes do not fail, since that would close the command's pipe. While the disk is full, the
 * first 4 MiB are held back, and the rest is dropped and counted.
 */
public final class LogWriter {
    /** Lines that follow each other more closely share a mark. */
    private static final Duration RESOLUTION = Duration.ofMillis(1);

    private static final Duration RETRY_INTERVAL = Duration.ofMillis(250);
    private static final int MOST_HELD_BYTES = 4 << 20;

    private final OutputStream target;
    private final InstantSource clock;

    // All guarded by this.
    private @Nullable Path log;
    private @Nullable LogMark last;
    private long end;
    private boolean withinLine;
    private final Queue<Piece> held = new ArrayDeque<>();
    private long heldBytes;
    private long droppedBytes;
    private boolean retrying;

    /** The unwritten rest of one write. */
    private static final class Piece {
        private static final int OVERHEAD_BYTES = 80;

        private final LogMark.Source source;
        private final boolean command;
        private final Instant time;
        private byte[] bytes;
        private int start;
        private int length;

        Piece(
                LogMark.Source source,
                boolean command,
                Instant time,
                byte[] bytes,
                int start,
                int length) {
            this.source = source;
            this.command = command;
            this.time = time;
            this.bytes = bytes;
            this.start = start;
            this.length = length;
        }

        int cost() {
            return length + OVERHEAD_BYTES;
        }
    }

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
    public void write(LogMark.Source source, byte[] bytes, int start, int length) {
        write(source, false, bytes, start, length);
    }

    private synchronized void write(
            LogMark.Source source, boolean command, byte[] bytes, int start, int length) {
        Piece piece = new Piece(source, command, clock.instant(), bytes, start, length);
        if (length == 0 || (retry() && append(piece))) {
            return;
        }
        if (droppedBytes > 0 || heldBytes + piece.cost() > MOST_HELD_BYTES) {
            droppedBytes += piece.length;
        } else {
            piece.bytes = Arrays.copyOfRange(bytes, piece.start, piece.start + piece.length);
            piece.start = 0;
            held.add(piece);
            heldBytes += piece.cost();
        }
        if (!retrying) {
            retrying = true;
            Thread.ofPlatform().daemon().name("queztl-log-retry").start(this::retryUntilWritten);
        }
    }

    /** Writes what is held back, and a note of what was dropped; false if some of it remains. */
    public synchronized boolean retry() {
        for (Piece piece; (piece = held.peek()) != null; held.remove()) {
            int before = piece.cost();
            if (!append(piece)) {
                heldBytes -= before - piece.cost();
                return false;
            }
            heldBytes -= before;
        }
        if (droppedBytes > 0) {
            String message =
                    "%d bytes of output are lost, because the log could not be written."
                            .formatted(droppedBytes);
            byte[] line =
                    ((withinLine ? "\n" : "") + "queztl: " + message + "\n")
                            .getBytes(StandardCharsets.UTF_8);
            if (!append(
                    new Piece(
                            LogMark.Source.MESSAGE,
                            false,
                            clock.instant(),
                            line,
                            0,
                            line.length))) {
                return false;
            }
            droppedBytes = 0;
            // Not with this monitor held, since a warning may be written to the log.
            Thread.ofPlatform().daemon().start(() -> Log.recordPrinted(message));
        }
        return true;
    }

    private void retryUntilWritten() {
        try {
            do {
                Thread.sleep(RETRY_INTERVAL);
            } while (isStillFailing());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized boolean isStillFailing() {
        retrying = !retry();
        return retrying;
    }

    /** Returns false if the write has failed, and leaves the rest in the piece. */
    private boolean append(Piece piece) {
        // The JVM also writes to the log, and the user may truncate it.
        long offset = size();
        if (log != null) {
            LogMark mark = new LogMark(offset, piece.source, piece.time, piece.command);
            if (offset != end || isNeeded(mark, piece.bytes, piece.start, piece.length)) {
                append(log, mark);
            }
        }
        int written = piece.length;
        try {
            target.write(piece.bytes, piece.start, piece.length);
        } catch (IOException e) {
            written = Math.clamp(size() - offset, 0, piece.length);
        }
        end = offset + written;
        piece.start += written;
        piece.length -= written;
        if (written > 0) {
            withinLine = piece.bytes[piece.start - 1] != '\n';
        }
        return piece.length == 0;
    }

    private long size() {
        return log == null ? 0 : log.toFile().length();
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
            public void write(int b) {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) {
                LogWriter.this.write(
                        source, source != LogMark.Source.MESSAGE, bytes, start, length);
            }
        };
    }
}
