package io.queztl.e2e.project;

import static java.util.stream.Collectors.joining;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The output that a page shows below a command. */
record ShownOutput(String text) {
    private static final String GAP = "...";

    static final ShownOutput ANY = new ShownOutput(GAP);

    /** A kind of value that differs from run to run. */
    private record Varying(String placeholder, Pattern pattern) {
        Varying(String placeholder, String pattern) {
            this(placeholder, Pattern.compile(pattern));
        }
    }

    private static final List<Varying> VARYING =
            List.of(
                    new Varying("<date>", "\\d{4}-\\d\\d-\\d\\d|\\b\\d{8}T\\d{6}Z?"),
                    new Varying("<time>", "(?<![\\d.])\\d\\d:\\d\\d(:\\d\\d(\\.\\d+)?)?(?!\\d)"),
                    new Varying("<demo>", "\\b127\\.0\\.[1-9]\\d*\\."),
                    new Varying(
                            "<duration>",
                            "(?i)\\b(\\d+m(?=\\d)|\\d+ min )?(\\d+(\\.\\d+)?|less than a|about an?) ?"
                                    + "(ms|s|min|h|seconds?|minutes?)\\b"),
                    new Varying("<size>", "\\b\\d+(\\.\\d+)? ?([kKMGT]i?B|[BKMG]|bytes)\\b"),
                    new Varying(
                            "<number>",
                            "\\b([0-9a-f]{8,}|\\d{5,})\\b|(?<![\\w.:])\\d+\\.\\d+(?!\\.?\\d)"));

    /** Whether a command that printed this did what the page shows. */
    boolean matches(String printed) {
        String pattern =
                lines(text)
                        .map(line -> line.equals(GAP) ? "(?s:.*?)(?<![^\n])" : pattern(line))
                        .collect(joining());
        return lines(printed).map(line -> line + "\n").collect(joining()).matches(pattern);
    }

    private static String pattern(String line) {
        return Stream.of(line.split(" ?" + Pattern.quote(GAP) + " ?", -1))
                .map(Pattern::quote)
                .collect(joining(".*", "", "\n"));
    }

    /** Lines of progress are left out, because they depend on the caches and the host's speed. */
    private static Stream<String> lines(String output) {
        return output.lines()
                .map(line -> line.strip().replaceAll("\\s+", " "))
                .filter(line -> !line.isEmpty() && !line.matches("queztl: \\w+ing .*\\.\\.\\."))
                .map(ShownOutput::masked);
    }

    private static String masked(String line) {
        String result = line;
        for (Varying kind : VARYING) {
            result = kind.pattern().matcher(result).replaceAll(kind.placeholder());
        }
        return result;
    }
}
