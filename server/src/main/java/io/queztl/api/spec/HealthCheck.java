package io.queztl.api.spec;

import java.util.List;

/**
 * How it is found out whether a VM's command is well: another program in the guest says so, by its
 * status, from time to time.
 *
 * @param words that program and its arguments
 * @param user whom it runs as, by name or number; empty for root
 * @param intervalMillis from the end of one to the next, and from the start to the first
 * @param timeoutMillis how long one may take
 * @param retries how many have to fail in a row
 * @param startMillis how long after the start failures do not count
 * @param startIntervalMillis the interval then, until one succeeds
 */
public record HealthCheck(
        List<String> words,
        String user,
        long intervalMillis,
        long timeoutMillis,
        int retries,
        long startMillis,
        long startIntervalMillis) {
    /** Docker's interval and timeout. */
    public static final long USUAL_MILLIS = 30_000;

    /** Docker's interval while the guest starts. */
    public static final long USUAL_START_MILLIS = 5_000;

    /** Docker's number of failures. */
    public static final int USUAL_RETRIES = 3;

    /** Checks what a file may have changed. */
    public HealthCheck {
        words = List.copyOf(words);
        if (words.isEmpty()
                || Math.min(intervalMillis, Math.min(timeoutMillis, startIntervalMillis)) < 1
                || retries < 1
                || startMillis < 0) {
            throw new IllegalArgumentException("a health check without a program or its times");
        }
    }
}
