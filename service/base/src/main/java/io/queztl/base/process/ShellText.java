package io.queztl.base.process;

import java.util.Collection;
import java.util.stream.Collectors;

/** Quoting for a POSIX shell. */
public final class ShellText {
    private ShellText() {}

    /** Quotes text, which must not contain NUL, as one shell argument. */
    public static String quoted(String text) {
        return "'" + text.replace("'", "'\\''") + "'";
    }

    /** Quotes several arguments and joins them with spaces. */
    public static String quoted(Collection<String> arguments) {
        return arguments.stream().map(ShellText::quoted).collect(Collectors.joining(" "));
    }
}
