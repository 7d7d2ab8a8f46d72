package io.queztl.linux;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the {@link Log}.
 *
 * @param source the name of the class or logger that wrote it
 * @param vm what it is about, if the process serves several VMs
 * @param text its message in one line, then the indented top of a stack trace, if it has one
 */
public record LogEntry(
        Instant time, Level level, String source, Log.@Nullable Subject vm, List<String> text) {
    private static final int MAX_CHARS = 4096;
    private static final int FRAMES = 20;
    private static final String OWN = "io.queztl.";

    /** What begins a new line, commands a terminal, or reorders text. */
    private static final Pattern UNSAFE = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    /** How much an entry matters. The names are those of {@link System.Logger.Level}. */
    public enum Level {
        DEBUG,
        INFO,
        WARNING,
        ERROR;

        /** Returns the name in lower case. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }

        boolean isProblem() {
            return this == WARNING || this == ERROR;
        }
    }

    /** Creates an entry with the present time. The message may quote a guest or a client. */
    public static LogEntry of(
            Level level,
            String source,
            Log.@Nullable Subject vm,
            String message,
            @Nullable Throwable bug) {
        List<String> text = new ArrayList<>(List.of(oneLine(message)));
        if (bug != null) {
            text.add("    " + oneLine(bug.toString()));
            StackTraceElement[] frames = bug.getStackTrace();
            for (int i = 0; i < Math.min(FRAMES, frames.length); i++) {
                text.add("    at " + frames[i]);
            }
        }
        return new LogEntry(Instant.now(), level, source, vm, List.copyOf(text));
    }

    static String oneLine(String message) {
        String text = Redaction.apply(message);
        String cut =
                text.length() <= MAX_CHARS
                        ? text
                        : text.substring(0, MAX_CHARS / 2)
                                + "..."
                                + text.substring(text.length() - MAX_CHARS / 2);
        return UNSAFE.matcher(cut).replaceAll(" ");
    }

    /** Returns the message without a stack trace. */
    public String message() {
        return text.getFirst();
    }

    /** Returns the form for a log: time, level, origin and text. */
    public String timed() {
        String origin =
                !source.startsWith(OWN)
                        ? source
                        : level == Level.DEBUG
                                ? source.substring(source.lastIndexOf('.') + 1)
                                : "queztl";
        return "%s %s %s: %s".formatted(TIME.format(time), level, origin, String.join("\n", text));
    }

    /** Returns the form for a command's standard error, where only debug lines have a time. */
    public String brief() {
        return level == Level.DEBUG
                ? timed()
                : "queztl: %s: %s".formatted(level.text(), String.join("\n", text));
    }
}
