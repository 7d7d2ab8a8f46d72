package io.queztl.api.cluster;

import io.queztl.api.task.Warnings;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * What draining a node has done.
 *
 * @param failed the VMs that are still on the node, by name, each with the reason
 * @param anchoredConnections connections that end if the node is switched off now
 * @param moved the snapshots and unused volumes that have moved, each with its new node
 * @param left those that have not, each with the reason
 * @param cancelled whether a user has cancelled one of its migrations, and thus the drain
 */
public record DrainResult(
        List<MigrationResult> migrated,
        Map<String, String> failed,
        int anchoredConnections,
        Map<String, String> moved,
        Map<String, String> left,
        boolean cancelled) {
    /** Creates the result for a node's VMs. */
    public DrainResult(
            List<MigrationResult> migrated, Map<String, String> failed, int anchoredConnections) {
        this(migrated, failed, anchoredConnections, Map.of(), Map.of(), false);
    }

    /** Whether the node has no VM, snapshot or volume with data left. */
    public boolean isComplete() {
        return failed.isEmpty() && left.isEmpty() && !cancelled;
    }

    /**
     * Reports what has stayed on the node, and the other {@link Warnings}, as lines of progress.
     */
    public void warn(String node, Consumer<String> progress) {
        migrated.forEach(each -> each.warnOfChanges(progress));
        for (Map<String, String> staying : List.of(failed, left)) {
            new TreeMap<>(staying)
                    .forEach((what, reason) ->
                            Warnings.to(progress)
                                    .accept(
                                            "%s stays on %s: %s"
                                                    .formatted(
                                                            what,
                                                            node,
                                                            reason.replaceFirst("\\.$", ""))));
        }
        MigrationResult.warnOfRelay(node, anchoredConnections, progress);
    }
}
