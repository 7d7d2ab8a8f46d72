package io.queztl.api.spec;

import java.util.List;

/**
 * A complete health check: a program that runs in the guest at intervals, and whose exit status
 * says whether the VM's command is healthy.
 *
 * @param words the program and its arguments
 * @param user its user, by name or number; empty for root
 * @param intervalMillis from the end of one check to the next, and from the VM's start to the first
 * @param timeoutMillis how long one check may take
 * @param retries how many checks must fail in a row
 * @param startMillis how long after the start failures do not count
 * @param startIntervalMillis the interval during that period, until a check succeeds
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

    /** Checks the values, which may come from a damaged file. */
    public HealthCheck {
        words = List.copyOf(words);
        if (words.isEmpty()
                || Math.min(intervalMillis, Math.min(timeoutMillis, startIntervalMillis)) < 1
                || retries < 1
                || startMillis < 0) {
            throw new IllegalArgumentException(
                    "a health check needs a program, and positive times and retries");
        }
    }
}
