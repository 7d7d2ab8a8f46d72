package io.queztl.api.task;

import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The warnings of an operation. They are lines of its {@code progress}, and so reach the caller
 * from any node, runner and release. A command prints them; a task retains them, whereas it
 * replaces each other line with the next.
 */
public final class Warnings {
    /** Some steps are passed on without the program's name, or with an ellipsis added. */
    private static final Pattern LINE =
            Pattern.compile("(?:queztl: )?warning: (.*?)(?: \\.\\.\\.)?\\s*", Pattern.DOTALL);

    private Warnings() {}

    /** Returns what reports warnings to {@code progress}. Each is a clause without a full stop. */
    public static Consumer<String> to(Consumer<String> progress) {
        return clause -> progress.accept("queztl: warning: " + clause + ".");
    }

    /** Returns the warning in a line of progress; null if the line is none. */
    public static @Nullable String in(String line) {
        Matcher found = LINE.matcher(line);
        return found.matches() ? found.group(1) : null;
    }
}
