package io.queztl.docker.request;

import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/** Words and logs the failures of requests. */
public final class Failures {
    private static final Logger LOG = Logger.getLogger(Failures.class.getName());
    private static final int MAX_SENTENCE = 4096;

    private Failures() {}

    /** The sentence for an exception that Queztl does not expect. */
    public static String bug(Throwable e) {
        return "an error in Queztl, please report it: %s.".formatted(e);
    }

    /** A sentence without the middle of an overlong value that it quotes. */
    public static String shortened(@Nullable String sentence) {
        String text = String.valueOf(sentence);
        return text.length() <= MAX_SENTENCE
                ? text
                : text.substring(0, MAX_SENTENCE / 2)
                        + "..."
                        + text.substring(text.length() - MAX_SENTENCE / 2);
    }

    /**
     * Logs a failure with status 500.
     *
     * @param what such as {@code GET /v1/vms}
     * @param bug the exception, if its stack trace is of use
     */
    public static void log(String what, @Nullable String sentence, @Nullable Throwable bug) {
        LOG.log(
                Level.SEVERE,
                shortened("%s failed with status 500: %s".formatted(what, sentence)),
                bug);
    }
}
