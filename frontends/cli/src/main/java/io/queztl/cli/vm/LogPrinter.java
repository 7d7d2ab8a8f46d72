package io.queztl.cli.vm;

import io.queztl.api.LogMark;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Prints a log with {@link LogMark}s: the guest's lines, and Queztl's messages on standard error.
 */
final class LogPrinter {
    /** Docker's format, always with nine digits, so that lines can be sorted. */
    private static final DateTimeFormatter TIME =
            new DateTimeFormatterBuilder().appendInstant(9).toFormatter(Locale.ROOT);

    private static final String NO_TIMES =
            "queztl: warning: some lines have no recorded time, and count as written in 1970.\n";

    private final Options options;
    private final Target out;
    private final Target err;
    private @Nullable Target current;
    private boolean warned;

    /**
     * What is printed, and how.
     *
     * @param since leave out the lines that began earlier; null for none
     * @param until leave out the lines that began then or later; null for none
     * @param split print the command's standard error on standard error
     */
    record Options(
            boolean timestamps, @Nullable Instant since, @Nullable Instant until, boolean split) {
        boolean needTimes() {
            return timestamps || since != null || until != null;
        }

        boolean include(Instant time) {
            return (since == null || !time.isBefore(since))
                    && (until == null || time.isBefore(until));
        }
    }

    /** A stream, and the state of its last line, which may come in pieces. */
    private static final class Target {
        final OutputStream stream;
        boolean withinLine;
        boolean shown;

        Target(OutputStream stream) {
            this.stream = new BufferedOutputStream(stream, ExecFrames.MAX);
        }
    }

    LogPrinter(Options options, OutputStream out, OutputStream err) {
        this.options = options;
        this.out = new Target(out);
        this.err = new Target(err);
    }

    /** Prints a log up to its end, or up to {@link Options#until}. */
    void print(VmStream log, InstantSource clock) throws IOException {
        List<LogMark> marks = List.of();
        for (ExecFrames.Frame frame = log.read(); frame != null; frame = log.read()) {
            boolean late = options.until() != null && clock.instant().isAfter(options.until());
            if (frame.kind() == LogMark.FRAME) {
                marks = LogMark.decode(frame);
            } else if (frame.kind() == ExecFrames.ERROR) {
                select(err).write(frame.data());
            } else if (frame.data().length > 0) {
                print(frame.data(), marks);
                late &= !marks.isEmpty() && isAfterEnd(marks.getLast());
                marks = List.of();
            }
            out.stream.flush();
            err.stream.flush();
            if (late && frame.kind() == ExecFrames.OUTPUT) {
                return;
            }
        }
    }

    private boolean isAfterEnd(LogMark mark) {
        return mark.time() != null
                && options.until() != null
                && mark.time().isAfter(options.until());
    }

    private void print(byte[] data, List<LogMark> marks) throws IOException {
        LogMark previous = LogMark.UNKNOWN;
        int start = 0;
        for (LogMark mark : marks) {
            int end = Math.clamp(mark.offset(), start, data.length);
            print(data, start, end, previous);
            previous = mark;
            start = end;
        }
        print(data, start, data.length, previous);
    }

    private void print(byte[] data, int from, int to, LogMark mark) throws IOException {
        Target target =
                switch (mark.source()) {
                    case OUTPUT -> out;
                    case ERRORS -> options.split() ? err : out;
                    case MESSAGE -> err;
                };
        for (int start = from, end; start < to; start = end) {
            end = start + 1;
            while (end < to && data[end - 1] != '\n') {
                end++;
            }
            if (!target.withinLine) {
                startLine(target, mark.time());
            }
            if (target.shown) {
                select(target).write(data, start, end - start);
            }
            target.withinLine = data[end - 1] != '\n';
        }
    }

    private void startLine(Target target, @Nullable Instant recorded) throws IOException {
        if (recorded == null && options.needTimes() && !warned) {
            warned = true;
            select(err).write(NO_TIMES.getBytes(StandardCharsets.US_ASCII));
        }
        Instant time = recorded == null ? Instant.EPOCH : recorded;
        target.shown = options.include(time);
        if (target.shown && options.timestamps()) {
            select(target).write((TIME.format(time) + " ").getBytes(StandardCharsets.US_ASCII));
        }
    }

    /** Flushes the other stream first, since both may be one terminal or file. */
    @SuppressWarnings("ReferenceEquality") // there are two targets
    private OutputStream select(Target target) throws IOException {
        if (current != null && current != target) {
            current.stream.flush();
        }
        current = target;
        return target.stream;
    }
}
