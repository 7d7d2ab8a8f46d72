package io.queztl.api.backup;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What a schedule does for one VM, and its last result. The components are the JSON keys of {@code
 * queztl backup schedule --json} and of REST.
 *
 * @param vm {@code (cluster)} for the cluster's configuration; if the schedule finds no VM, what it
 *     looks for
 * @param id of the VM or the cluster; without one, the same as {@code vm}
 * @param place without secrets; empty if the schedule cannot be read
 * @param succeeded when its last successful backup began
 * @param problem why the last attempt has failed; null if it has not
 * @param schedule its name; null if it cannot be read, like the selection
 * @param selection with the names that its VMs have now
 * @param verifyEverySeconds null if it does not verify
 * @param verified when the last verification began that found the VM's backups intact
 */
public record ScheduleInfo(
        String vm,
        String id,
        String place,
        long everySeconds,
        @Nullable Retention keep,
        @Nullable Instant succeeded,
        @Nullable String problem,
        @Nullable String schedule,
        @Nullable VmSelection selection,
        @Nullable Long verifyEverySeconds,
        @Nullable Instant verified) {
    /** Describes a schedule that cannot be read. */
    public static ScheduleInfo unreadable(String vm, String id, String problem) {
        return new ScheduleInfo(vm, id, "", 0, null, null, problem, null, null, null, null);
    }
}
