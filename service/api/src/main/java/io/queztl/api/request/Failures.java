package io.queztl.api.request;

import io.queztl.linux.Log;
import org.jspecify.annotations.Nullable;

/** Formats and logs the failures of requests. */
public final class Failures {
    private static final int MAX_MESSAGE = 4096;

    private Failures() {}

    /** The message for an unexpected exception. */
    public static String bug(Throwable e) {
        return "an error in Queztl, please report it: %s.".formatted(e);
    }

    /** Cuts the middle out of a message that quotes an overlong value. */
    public static String shortened(@Nullable String message) {
        String text = String.valueOf(message);
        return text.length() <= MAX_MESSAGE
                ? text
                : text.substring(0, MAX_MESSAGE / 2)
                        + "..."
                        + text.substring(text.length() - MAX_MESSAGE / 2);
    }

    /**
     * Logs a failure with status 500.
     *
     * @param what such as {@code GET /v1/vms}
     * @param bug the exception, if its stack trace is of use
     */
    public static void log(String what, @Nullable String message, @Nullable Throwable bug) {
        Log.error(Failures.class, "%s failed with status 500: %s".formatted(what, message), bug);
    }
}
