package io.queztl.api.backup;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A backup. The components are the JSON keys of {@code queztl backup ls --json} and of REST.
 *
 * @param vm the name that its VM has now, or else had then; null for a cluster's configuration, or
 *     if the backup cannot be read
 * @param id of the VM or cluster; null if the backup cannot be read, like the next two
 * @param state of the VM's file systems: {@code stopped}, {@code frozen}, or {@code running} if
 *     they are as after a power cut; or {@code cluster}
 * @param bytes all data that it consists of
 * @param addedBytes what it has added to its place
 * @param damaged why it cannot be restored; null if no reason is known
 * @param protectedByUser neither a retention nor {@code rm} deletes it
 * @param schedule the name of the schedule that has taken it, if any
 * @param volumes the names of the volumes that it has
 * @param labels the VM's
 * @param scheduleId tells its schedule from others of that name; null for a schedule of 0.5.0
 */
public record BackupInfo(
        String name,
        @Nullable String vm,
        @Nullable String id,
        @Nullable Instant taken,
        @Nullable String state,
        long bytes,
        long addedBytes,
        @Nullable String damaged,
        boolean protectedByUser,
        @Nullable String schedule,
        List<String> volumes,
        Map<String, String> labels,
        @Nullable String scheduleId) {
    /** Describes one that cannot be read. */
    public static BackupInfo unreadable(String name, String reason, boolean isProtected) {
        return new BackupInfo(
                name,
                null,
                null,
                null,
                null,
                0,
                0,
                reason,
                isProtected,
                null,
                List.of(),
                Map.of(),
                null);
    }

    /** Returns a copy that has its VM's present name, if that is among these names by id. */
    public BackupInfo named(Map<String, String> names) {
        return vm != null && names.get(id) instanceof String now
                ? new BackupInfo(
                        name,
                        now,
                        id,
                        taken,
                        state,
                        bytes,
                        addedBytes,
                        damaged,
                        protectedByUser,
                        schedule,
                        volumes,
                        labels,
                        scheduleId)
                : this;
    }
}
