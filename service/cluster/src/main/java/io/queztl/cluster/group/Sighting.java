package io.queztl.cluster.group;

import org.jspecify.annotations.Nullable;

/**
 * What a node has seen of a member.
 *
 * @param cpuPercent its recent use of the CPU time that it may have; null until it has been healthy
 *     for a while
 * @param detail what is wrong with it or what it waits for, as a clause; may be empty
 */
public record Sighting(Condition condition, @Nullable Double cpuPercent, String detail) {
    /** The condition of a member. */
    public enum Condition {
        /** Its node has no such VM. */
        ABSENT,
        /** Its node is creating it, or the template for it. */
        PENDING,
        /** It runs, and has not passed its health check yet. */
        STARTING,
        /** It runs, and passes its health check if it has one. */
        HEALTHY,
        /** It is unhealthy, has ended, or could not be created. */
        FAILED,
        /** It is on its way to another node. */
        MIGRATING,
        /** It is paused, or it or its node does not answer. */
        UNKNOWN
    }

    /** Returns a sighting without a measurement. */
    public static Sighting of(Condition condition, String detail) {
        return new Sighting(condition, null, detail);
    }
}
