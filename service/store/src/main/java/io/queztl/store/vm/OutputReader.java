package io.queztl.store.vm;

import io.queztl.api.LogMark;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads an {@link OutputLog}, also while it is written or deleted: first the frames of its {@link
 * OutputFile}, then the command's bytes in the log. No output is in both, since the runners that
 * wrote frames marked nothing as the command's.
 */
public final class OutputReader implements Closeable {
    /** Added to an offset in the log to give a position; smaller positions are among the frames. */
    private static final long IN_LOG = 1L << 62;

    private final OutputFile frames;
    private final RandomAccessFile log;
    private final HostFile holes;
    private final LogMarks marks;
    private final Deque<Piece> pieces = new ArrayDeque<>();

    /** The offset up to which the log has been split into pieces. */
    private long scanned;

    private long position;

    /** Bytes of the command, up to the offset {@code end} of the log. */
    private record Piece(OutputLog.Frame frame, long end) {}

    /** Starts at the first output that is retained. */
    public OutputReader(StoredVm vm) throws IOException {
        frames = new OutputFile(OutputLog.file(vm));
        position = frames.position();
        // A container with --rm may be started and deleted before the next read.
        for (Path file : List.of(vm.log(), LogMarks.file(vm.log()))) {
            if (!Files.exists(file)) {
                Files.write(file, new byte[0], StandardOpenOption.CREATE);
            }
        }
        log = new RandomAccessFile(vm.log().toFile(), "r");
        marks = new LogMarks(vm.log(), "r");
        try {
            holes = HostFile.open(vm.log().toString(), true);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns the position after the last frame that was read; it is the same on every node. */
    public long position() {
        return position;
    }

    /** Seeks to a value that {@link #position()} returned. */
    public void position(long value) {
        position = value;
        pieces.clear();
        scanned = Math.max(0, value - IN_LOG);
        if (value < IN_LOG) {
            frames.position(value);
        }
    }

    /** The next frame; null if there is none yet. */
    public OutputLog.@Nullable Frame next() throws IOException {
        if (position < IN_LOG && frames.next() instanceof OutputLog.Frame frame) {
            position = frames.position();
            return frame;
        }
        long length = pieces.isEmpty() ? log.length() : 0;
        while (pieces.isEmpty() && scanned < length) {
            scan(Math.min(length, scanned + OutputFile.MAX));
        }
        Piece piece = pieces.poll();
        if (piece == null) {
            return null;
        }
        position = IN_LOG + piece.end;
        return piece.frame;
    }

    /** Queues the command's bytes up to an offset, or up to as many marks as are read at once. */
    private void scan(long end) throws IOException {
        List<LogMark> found = marks.within(scanned, end, LogMark.MAX);
        boolean all = found.size() < LogMark.MAX;
        for (int i = 0; i < found.size() - (all ? 0 : 1); i++) {
            LogMark mark = found.get(i);
            long from = Math.max(scanned, mark.offset());
            long to = i + 1 < found.size() ? found.get(i + 1).offset() : end;
            if (mark.command() && from < to) {
                byte[] data = new byte[(int) (to - from)];
                log.seek(from);
                log.readFully(data);
                OutputLog.Kind kind =
                        mark.source() == LogMark.Source.ERRORS
                                ? OutputLog.Kind.ERRORS
                                : OutputLog.Kind.OUTPUT;
                Instant time = Objects.requireNonNullElse(mark.time(), Instant.EPOCH);
                pieces.add(new Piece(new OutputLog.Frame(kind, time, data), to));
            }
        }
        // After the read, because CappedLog may discard the beginning at any time.
        long retained = holes.nextData(0);
        if (retained > scanned) {
            pieces.clear();
            scanned = retained;
        } else {
            scanned = all ? end : Math.max(scanned + 1, found.getLast().offset());
        }
    }

    @Override
    public void close() throws IOException {
        try (frames;
                log;
                holes) {
            marks.close();
        }
    }
}
