package io.queztl.api;

import io.queztl.api.control.ExecFrames;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says who wrote the bytes of a VM's log from an offset up to the next mark, and when.
 *
 * @param time null if it was not recorded
 * @param command whether the bytes are from the streams of the guest's command; not sent in frames
 */
public record LogMark(long offset, Source source, @Nullable Instant time, boolean command) {
    /**
     * The kind of the frame with the marks of the next {@code OUTPUT} frame. For each mark it has
     * the offset within that frame [4], the source [1], and nanoseconds since 1970 or 0 [8].
     */
    public static final int FRAME = 33;

    /** The most marks in a frame. */
    public static final int MAX = 2048;

    /** Applies to the bytes before the first mark. */
    public static final LogMark UNKNOWN = new LogMark(0, Source.OUTPUT, null, false);

    private static final int BYTES = Integer.BYTES + 1 + Long.BYTES;

    /** Who writes to a log. The ordinals are stored. */
    public enum Source {
        /** The standard output of the guest's command, or its terminal. */
        OUTPUT,
        /** The command's standard error, and the console beside a command with pipes. */
        ERRORS,
        /** Queztl itself. */
        MESSAGE;

        /** Returns the source with an ordinal; one of a later version counts as output. */
        public static Source of(int ordinal) {
            return ordinal >= 0 && ordinal < values().length ? values()[ordinal] : OUTPUT;
        }
    }

    /** Creates a mark from its stored numbers. */
    public static LogMark of(long offset, int source, long nanos, boolean command) {
        return new LogMark(
                offset,
                Source.of(source),
                nanos == 0 ? null : Instant.ofEpochSecond(0, nanos),
                command);
    }

    /** Returns the time in nanoseconds since 1970; 0 if there is none. */
    public long nanos() {
        return time == null ? 0 : ChronoUnit.NANOS.between(Instant.EPOCH, time);
    }

    /** Returns the frame for the marks of the output that starts at an offset of the log. */
    public static ExecFrames.Frame encode(List<LogMark> marks, long start) {
        ByteBuffer data = ByteBuffer.allocate(marks.size() * BYTES);
        for (LogMark mark : marks) {
            data.putInt((int) Math.max(0, mark.offset - start));
            data.put((byte) mark.source.ordinal()).putLong(mark.nanos());
        }
        return new ExecFrames.Frame(FRAME, data.array());
    }

    /** Returns the marks of a frame. Their offsets come from another process, and are unchecked. */
    public static List<LogMark> decode(ExecFrames.Frame frame) {
        List<LogMark> marks = new ArrayList<>();
        for (ByteBuffer data = ByteBuffer.wrap(frame.data()); data.remaining() >= BYTES; ) {
            marks.add(of(data.getInt(), data.get(), data.getLong(), false));
        }
        return marks;
    }
}
