package io.queztl.api.backup;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A backup. The components are the JSON keys of {@code queztl backup ls --json} and of REST.
 *
 * @param vm the VM's name; null for a cluster's configuration, or if the backup cannot be read
 * @param id of the VM or cluster; null if the backup cannot be read, like the next two
 * @param state of the VM's file systems: {@code stopped}, {@code frozen}, or {@code running} if
 *     they are as after a power cut; or {@code cluster}
 * @param bytes all data that it consists of
 * @param addedBytes what it has added to its place
 * @param damaged why it cannot be restored; null if no reason is known
 */
public record BackupInfo(
        String name,
        @Nullable String vm,
        @Nullable String id,
        @Nullable Instant taken,
        @Nullable String state,
        long bytes,
        long addedBytes,
        @Nullable String damaged) {}
