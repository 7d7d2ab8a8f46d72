package io.queztl.api.cluster;

import java.util.List;
import java.util.Map;

/**
 * What draining a node has done.
 *
 * @param failed the VMs that are still on the node, by name, each with the reason
 * @param anchoredConnections connections that end if the node is switched off now
 */
public record DrainResult(
        List<MigrationResult> migrated, Map<String, String> failed, int anchoredConnections) {}
