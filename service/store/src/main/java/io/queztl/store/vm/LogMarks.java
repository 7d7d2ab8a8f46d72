package io.queztl.store.vm;

import io.queztl.api.LogMark;
import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The file beside a VM's log that holds its {@link LogMark}s, sorted by offset ({@code
 * docs/formats/vms.md}). The log is complete without it: bytes whose mark is missing or damaged
 * only lack their time and source, and are not in an {@link OutputLog}.
 */
public final class LogMarks implements Closeable {
    /** Appended to the name of a log. */
    public static final String SUFFIX = ".marks";

    private static final int VERSION = 1;
    private static final int COMMAND = 1;
    private static final int RECORD = 24;
    private static final int CHECKED = RECORD - Integer.BYTES;

    /** Not a channel, which an interrupt would close. */
    private final RandomAccessFile file;

    LogMarks(Path log, String mode) throws FileNotFoundException {
        file = new RandomAccessFile(file(log).toFile(), mode);
    }

    /** Returns the file with the marks of a log, which may not exist. */
    public static Path file(Path log) {
        return log.resolveSibling(log.getFileName() + SUFFIX);
    }

    /** Opens the marks of a log for reading; null if it has none. */
    static @Nullable LogMarks open(Path log) {
        try {
            return new LogMarks(log, "r");
        } catch (FileNotFoundException e) {
            return null;
        }
    }

    /**
     * Adds the mark for the end of a log. It replaces the marks at or after its offset, whose bytes
     * were lost in a crash or by truncation.
     */
    static void append(Path log, LogMark mark) throws IOException {
        try (LogMarks marks = new LogMarks(log, "rw")) {
            long count = marks.count();
            if (count > 0 && marks.offset(count - 1) >= mark.offset()) {
                count = marks.countUpTo(mark.offset() - 1);
                marks.file.setLength(count * RECORD);
            }
            ByteBuffer record = ByteBuffer.allocate(RECORD);
            record.put((byte) VERSION).put((byte) mark.source().ordinal());
            record.put((byte) (mark.command() ? COMMAND : 0)).put((byte) 0);
            record.putLong(mark.offset()).putLong(mark.nanos());
            record.putInt(checksum(record.array(), 0));
            marks.file.seek(count * RECORD);
            marks.file.write(record.array());
        }
    }

    /**
     * Ends the output of a VM's previous run, so that what the next JVM prints before its first
     * mark does not count as the command's.
     */
    public static void endRun(Path log) {
        long length = log.toFile().length();
        try {
            if (length > 0) {
                append(log, new LogMark(length, LogMark.Source.ERRORS, Instant.now(), false));
            }
        } catch (IOException e) {
            Log.debug(LogMarks.class, "marking the end of a run", e);
        }
    }

    /**
     * Returns the mark that applies at {@code start}, and up to {@code most} in all before {@code
     * end}.
     */
    List<LogMark> within(long start, long end, int most) throws IOException {
        List<LogMark> marks = new ArrayList<>();
        long index = Math.max(0, countUpTo(start) - 1);
        for (long count = count(); index < count; index += most) {
            for (LogMark mark : read(index, (int) Math.min(most, count - index))) {
                if (mark.offset() >= end || marks.size() == most) {
                    return marks;
                }
                if (mark.offset() <= start) {
                    marks.clear();
                }
                marks.add(mark);
            }
        }
        return marks;
    }

    private long count() throws IOException {
        return file.length() / RECORD;
    }

    /** Returns the index of the first mark after an offset. */
    private long countUpTo(long offset) throws IOException {
        long low = 0;
        for (long high = count(); low < high; ) {
            long middle = (low + high) >>> 1;
            if (offset(middle) <= offset) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** An invalid record sorts first, because the start of the file may be a hole. */
    private long offset(long index) throws IOException {
        List<LogMark> one = read(index, 1);
        return one.isEmpty() ? -1 : one.getFirst().offset();
    }

    /** Returns the valid ones of several records. */
    private List<LogMark> read(long index, int count) throws IOException {
        ByteBuffer data = ByteBuffer.allocate(count * RECORD);
        file.seek(index * RECORD);
        int length = file.read(data.array());
        List<LogMark> marks = new ArrayList<>();
        for (int at = 0; at + RECORD <= length; at += RECORD) {
            if (data.get(at) == VERSION
                    && data.getInt(at + CHECKED) == checksum(data.array(), at)) {
                marks.add(
                        LogMark.of(
                                data.getLong(at + 4),
                                data.get(at + 1),
                                data.getLong(at + 12),
                                (data.get(at + 2) & COMMAND) != 0));
            }
        }
        return marks;
    }

    private static int checksum(byte[] bytes, int start) {
        CRC32C sum = new CRC32C();
        sum.update(bytes, start, CHECKED);
        return (int) sum.getValue();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
