package io.queztl.api.migration;

import io.queztl.api.cluster.MigrationTicket;
import java.util.List;
import java.util.Map;

/**
 * Asks a new runner to wait for a VM.
 *
 * @param migration see {@link MigrationIds}
 * @param listen where it waits
 * @param paths maps files and shared folders of the source to those of the target; others keep
 *     their path
 * @param copiedVolumes the names of the volumes whose content the stream carries
 */
public record ReceiveRequest(
        String migration,
        MigrationTicket ticket,
        ListenRange listen,
        Map<String, String> paths,
        List<String> copiedVolumes)
        implements TargetTask {
    /** Checks the id. */
    public ReceiveRequest {
        MigrationIds.checked(migration);
    }

    /** Returns whether the source runs from the same folder. */
    public boolean sameNode() {
        return MigrationIds.isSameNode(migration);
    }
}
