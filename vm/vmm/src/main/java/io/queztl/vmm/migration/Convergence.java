package io.queztl.vmm.migration;

import java.time.Duration;

/**
 * Decides after each round of pre-copy whether to pause the guest, and how much to throttle it.
 * Rounds continue while they shrink, since each one shortens the downtime. Once they stop
 * shrinking, the guest is paused if the rest fits the downtime limit, and throttled if not.
 */
final class Convergence {
    /** A rest that takes about a millisecond, and no longer than another round would. */
    static final long SMALL_BYTES = 512 << 10;

    static final int MAX_THROTTLE = 99;
    private static final int FIRST_THROTTLE = 30;

    /** A round is shrinking if it leaves at most this share of what it sent. */
    private static final double SHRINKING = 0.6;

    private final long limitNanos;
    private int throttlePercent;

    /** Nanoseconds per byte in the fastest recent round; small rounds measure only latency. */
    private double cost = Double.POSITIVE_INFINITY;

    Convergence(Duration downtime) {
        limitNanos = downtime.toNanos();
    }

    /**
     * Takes the result of a round.
     *
     * @param bytes what was pending when the round began
     * @param nanos how long it took, until the target had acknowledged it
     * @param pending what the guest has written meanwhile
     * @return true if the guest is to be paused now
     */
    boolean converged(long bytes, long nanos, long pending) {
        if (pending <= SMALL_BYTES) {
            return true;
        }
        if (bytes > SMALL_BYTES) {
            // One slow round on a busy host must not throttle the guest; a slower link must.
            cost = Math.min(2 * cost, (double) nanos / bytes);
        }
        if (pending <= bytes * SHRINKING || bytes <= SMALL_BYTES) {
            return false;
        }
        if (pending * cost <= limitNanos) {
            return true;
        }
        throttlePercent =
                throttlePercent == 0
                        ? FIRST_THROTTLE
                        : Math.min(MAX_THROTTLE, 100 - (100 - throttlePercent) / 2);
        return false;
    }

    /** The share of time in which the vCPUs are to sleep. */
    int throttlePercent() {
        return throttlePercent;
    }
}
