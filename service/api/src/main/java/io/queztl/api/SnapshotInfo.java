package io.queztl.api;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot in a list.
 *
 * @param vm the name that its VM has now, or else had then; empty if the snapshot is damaged
 * @param taken the epoch if the snapshot is damaged
 * @param bytes the disk space of all its files
 * @param addedBytes the part of that space which no older snapshot shares
 * @param parent the snapshot that it holds the changes to, if that still exists
 * @param damaged why it cannot be used; null if it can
 * @param node the cluster member that stores it; null without a cluster
 * @param vmId of its VM, which may have been deleted; null if that was transient, or is not known
 */
public record SnapshotInfo(
        String name,
        String vm,
        Instant taken,
        long memoryBytes,
        long bytes,
        long addedBytes,
        @Nullable String parent,
        @Nullable String damaged,
        @Nullable String node,
        @Nullable String vmId) {
    /** Returns a copy that names its node, and its VM as the cluster knows it. */
    public SnapshotInfo on(String other, String vmName) {
        return new SnapshotInfo(
                name, vmName, taken, memoryBytes, bytes, addedBytes, parent, damaged, other, vmId);
    }
}
