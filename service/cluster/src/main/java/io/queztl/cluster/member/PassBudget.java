package io.queztl.cluster.member;

import java.time.Duration;

/**
 * Limits the CPU time of a part while the state changes quickly. A pass may read the folders of all
 * VMs, so one for each commit would make commits cost time in proportion to the VMs, on every
 * member. Cheap or rare passes are never delayed. Not thread-safe.
 */
final class PassBudget {
    /** A part may use 1/SHARE of a CPU. */
    private static final int SHARE = 200;

    /** The CPU time that it can save up, which must cover the loading of its classes. */
    private static final long MAX_NANOS = Duration.ofMillis(200).toNanos();

    private final Duration longest;
    private long nanos = MAX_NANOS;
    private long updated;

    /**
     * @param longest the limit of a delay
     * @param now as of {@link System#nanoTime}
     */
    PassBudget(Duration longest, long now) {
        this.longest = longest;
        updated = now;
    }

    /** Charges a pass that has just ended, and returns how long the next one must wait. */
    Duration charge(long cpuNanos, long now) {
        nanos = Math.min(MAX_NANOS, nanos + (now - updated) / SHARE) - cpuNanos;
        nanos = Math.max(nanos, -longest.toNanos() / SHARE);
        updated = now;
        return Duration.ofNanos(Math.max(0, -nanos) * SHARE);
    }
}
