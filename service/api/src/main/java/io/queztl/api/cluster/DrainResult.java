package io.queztl.api.cluster;

import java.util.List;
import java.util.Map;

/**
 * What draining a node has done.
 *
 * @param failed the VMs that are still on the node, by name, each with the reason
 * @param anchoredConnections connections that end if the node is switched off now
 * @param moved the snapshots and unused volumes that have moved, each with its new node
 * @param left those that have not, each with the reason
 */
public record DrainResult(
        List<MigrationResult> migrated,
        Map<String, String> failed,
        int anchoredConnections,
        Map<String, String> moved,
        Map<String, String> left) {
    /** Creates the result for a node's VMs. */
    public DrainResult(
            List<MigrationResult> migrated, Map<String, String> failed, int anchoredConnections) {
        this(migrated, failed, anchoredConnections, Map.of(), Map.of());
    }
}
