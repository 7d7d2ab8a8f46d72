package io.queztl.cluster.group;

import io.queztl.cluster.state.Group;
import java.util.Map;

/**
 * What the leader remembers of a group between two passes. It is not replicated: a new leader
 * starts all waits afresh, which delays decisions and never hastens one.
 *
 * @param conditions since when each member has been in its condition, by id
 * @param failedMillis when a member last failed
 * @param avoided the nodes on which a member has failed to start, and when
 */
record GroupMemory(
        Autoscaler.History history,
        Map<String, Since> conditions,
        long failedMillis,
        Map<String, Long> avoided) {
    record Since(Sighting.Condition condition, long millis) {}

    /** Returns the memory of a leader that sees a group for the first time. */
    static GroupMemory startingAt(long nowMillis, Group group) {
        return new GroupMemory(
                Autoscaler.History.startingAt(nowMillis, group.status().desired()),
                Map.of(),
                nowMillis,
                Map.of());
    }
}
