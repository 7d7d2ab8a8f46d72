package io.queztl.api.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationTicket;
import java.util.List;

/**
 * Asks a VM's runner to migrate its guest.
 *
 * @param migration see {@link MigrationIds}
 * @param revision from the {@link RunnerDescription} that the target was prepared for
 * @param host of the target's runner
 * @param anchor where the source may listen to relay the guest's open connections
 * @param copiedVolumes the names of the volumes whose content the stream carries
 */
public record SendRequest(
        String migration,
        String revision,
        MigrationTicket ticket,
        String host,
        int port,
        ListenRange anchor,
        MigrationOptions options,
        List<String> copiedVolumes) {
    /** Checks the id. */
    public SendRequest {
        MigrationIds.checked(migration);
    }

    /** Returns whether the target runs from the same folder. */
    public boolean sameNode() {
        return MigrationIds.isSameNode(migration);
    }
}
