package io.queztl.guests.registry;

import java.time.Duration;

/**
 * Timeouts and retries for a registry.
 *
 * @param silence how long a connection may go without a response, or without a byte of its body,
 *     before it counts as broken
 * @param pause the delay before the second attempt; it doubles for each further one
 * @param most the longest delay that a registry may request; a longer one is reported to the user
 * @param tries how many consecutive attempts may fail
 */
public record RetryPolicy(Duration silence, Duration pause, Duration most, int tries) {
    /** For interactive use. */
    public static final RetryPolicy DEFAULT =
            new RetryPolicy(Duration.ofMinutes(1), Duration.ofSeconds(1), Duration.ofMinutes(2), 6);

    /** For a server that has a substitute: it gets one retry. */
    RetryPolicy brief() {
        return new RetryPolicy(silence, pause, pause, Math.min(tries, 2));
    }
}
