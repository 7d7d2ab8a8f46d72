package io.queztl.api.cluster;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A cluster as one member sees it.
 *
 * @param self the name of that member
 * @param leader null while the member knows of none
 * @param quorum whether changes are possible
 */
public record ClusterStatus(
        String id, String self, @Nullable String leader, boolean quorum, List<NodeInfo> nodes) {
    /** Copies the list. */
    public ClusterStatus {
        nodes = List.copyOf(nodes);
    }
}
