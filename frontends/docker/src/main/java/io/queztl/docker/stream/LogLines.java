package io.queztl.docker.stream;

import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;

/**
 * Splits a log into lines, to skip the first ones, to add timestamps, and to write each by itself.
 */
final class LogLines {
    /** Docker splits longer lines, too. */
    private static final int MAX_LINE = 16 << 10;

    private final boolean times;
    private final boolean joins;
    private final Stream output;
    private final Stream errors;
    private long skipped;

    /** One of the two streams of a program, whose lines may come in pieces. */
    private final class Stream {
        private final OutputStream target;
        private final ByteArrayOutputStream shown = new ByteArrayOutputStream();
        private boolean within;
        private boolean hidden;

        Stream(OutputStream target) {
            this.target = target;
        }

        void take(OutputLog.Frame frame) throws IOException {
            byte[] data = frame.data();
            for (int start = 0; start < data.length; ) {
                int end = start;
                while (end < data.length && data[end] != '\n') {
                    end++;
                }
                boolean whole = end < data.length;
                end += whole ? 1 : 0;
                if (!within) {
                    hidden = skipped > 0;
                    skipped--;
                    if (times && !hidden) {
                        shown.writeBytes(
                                (time(frame.time()) + " ").getBytes(StandardCharsets.US_ASCII));
                    }
                }
                if (!hidden) {
                    shown.write(data, start, end - start);
                }
                within = !whole;
                start = end;
                if (whole || !joins || shown.size() >= MAX_LINE) {
                    writeOut();
                }
            }
        }

        void writeOut() throws IOException {
            shown.writeTo(target);
            shown.reset();
        }
    }

    /**
     * @param skipped how many lines are left out first
     * @param joins whether a line is held back until it is whole
     */
    LogLines(boolean times, long skipped, boolean joins, OutputStream output, OutputStream errors) {
        this.times = times;
        this.joins = joins;
        this.skipped = skipped;
        this.output = new Stream(output);
        this.errors = new Stream(errors);
    }

    /** Always with nine digits, so that lines can be sorted. */
    private static String time(Instant time) {
        return "%s.%09dZ"
                .formatted(
                        Instant.ofEpochSecond(time.getEpochSecond()).toString().replace("Z", ""),
                        time.getNano());
    }

    void take(OutputLog.Frame frame) throws IOException {
        (frame.kind() == OutputLog.Kind.OUTPUT ? output : errors).take(frame);
    }

    /** Writes the lines that have no end yet. */
    void finish() throws IOException {
        output.writeOut();
        errors.writeOut();
    }

    /** Counts the lines up to the end of the log. */
    static long count(OutputReader reader, Instant since, boolean output, boolean errors)
            throws IOException {
        long lines = 0;
        boolean[] within = new boolean[2];
        for (OutputLog.Frame frame = reader.next(); frame != null; frame = reader.next()) {
            int which = frame.kind() == OutputLog.Kind.OUTPUT ? 0 : 1;
            if (!(which == 0 ? output : errors) || frame.time().isBefore(since)) {
                continue;
            }
            for (byte b : frame.data()) {
                lines += within[which] ? 0 : 1;
                within[which] = b != '\n';
            }
        }
        return lines;
    }
}
