package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Status;
import java.time.Duration;
import java.util.Set;

/**
 * Keeps the target of a migration out of its VM's quorum while another holder serves the flushes. A
 * failover needs every node of the quorum, so it could otherwise not replace a target that fails
 * just after the hand-over. It has no clock and no I/O, and is not thread-safe.
 */
final class TargetExclusion {
    /** After a stall, the target counts for this many times the limit. */
    private static final int RESPITE = 3;

    private final long stallNanos;

    /** The flush that is being timed, and when it was first seen; -1 if none is. */
    private long flush = -1;

    private long seen;
    private boolean stalled;
    private long stalledAt;

    /**
     * @param stall how long a flush may wait for the other holders
     */
    TargetExclusion(Duration stall) {
        stallNanos = stall.toNanos();
    }

    /**
     * Returns whether the target should stay out.
     *
     * @param holders those that should stay
     * @param status the runner's latest
     */
    boolean holds(String target, Set<String> holders, Status status, long nanos) {
        if (flush <= status.acknowledged() || flush > status.requested()) {
            flush = status.requested() > status.acknowledged() ? status.requested() : -1;
            seen = nanos;
        } else if (nanos - seen >= stallNanos) {
            stalled = true;
            stalledAt = nanos;
        }
        stalled &= nanos - stalledAt < RESPITE * stallNanos;
        return !stalled
                && status.holders().stream()
                        .anyMatch(each ->
                                each.current()
                                        && !each.node().equals(target)
                                        && holders.contains(each.node()));
    }
}
