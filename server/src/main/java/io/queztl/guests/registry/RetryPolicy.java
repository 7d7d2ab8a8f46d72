package io.queztl.guests.registry;

import java.time.Duration;

/**
 * How long a registry is waited for.
 *
 * @param silence after which a connection counts as broken: without an answer, or without a byte of
 *     one that has begun
 * @param pause before the second try; twice as long before each further one
 * @param most the longest that a registry may ask to be left alone; beyond it the user decides
 * @param tries in a row that may fail
 */
public record RetryPolicy(Duration silence, Duration pause, Duration most, int tries) {
    /** For people who wait. */
    public static final RetryPolicy USUAL =
            new RetryPolicy(Duration.ofMinutes(1), Duration.ofSeconds(1), Duration.ofMinutes(2), 6);
}
