package io.queztl.store.vm;

import io.queztl.api.LogMark;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Picks Queztl's own lines out of a VM's log, and leaves out all that the guest has written. */
public final class LogMessages {
    /** How much of the log's end is searched. */
    private static final int WINDOW = 4 << 20;

    private static final int MAX_MARKS = 1 << 18;

    /**
     * A mark is lost on a full disk, and a guest's output then counts as the message before it. So
     * a line must also begin as a message, a log record or a part of a stack trace does.
     */
    private static final Pattern OWN_LINE =
            Pattern.compile(
                    "queztl: |\\d{4}-\\d\\d-\\d\\dT\\S+ |\\tat |Caused by: |Exception in thread "
                            + "|(io\\.queztl|java)\\.[\\w.$]+(Exception|Error)");

    private LogMessages() {}

    /** Returns the last lines, up to about a number of bytes. */
    public static String last(Path log, int most) throws IOException {
        try (LogMarks file = LogMarks.open(log);
                RandomAccessFile text = new RandomAccessFile(log.toFile(), "r")) {
            long end = text.length();
            long start = Math.max(0, end - WINDOW);
            List<LogMark> marks = file == null ? List.of() : file.within(start, end, MAX_MARKS);
            if (marks.size() == MAX_MARKS) {
                end = marks.getLast().offset(); // where that one ends is unknown
            }
            List<String> lines = new ArrayList<>(); // the newest first
            int left = most;
            for (LogMark mark : marks.reversed()) {
                long from = Math.max(Math.max(start, mark.offset()), end - left);
                if (mark.source() == LogMark.Source.MESSAGE && from < end) {
                    byte[] bytes = new byte[(int) (end - from)];
                    text.seek(from);
                    text.readFully(bytes);
                    left -= bytes.length;
                    lines.addAll(ownLines(bytes).reversed());
                }
                end = Math.min(end, mark.offset());
            }
            return String.join("\n", lines.reversed());
        }
    }

    private static List<String> ownLines(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8)
                .lines()
                .filter(line -> OWN_LINE.matcher(line).lookingAt())
                .toList();
    }
}
