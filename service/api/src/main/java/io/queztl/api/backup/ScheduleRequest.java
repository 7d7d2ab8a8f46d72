package io.queztl.api.backup;

import io.queztl.base.CommandException;
import org.jspecify.annotations.Nullable;

/**
 * Creates or changes a schedule.
 *
 * @param name null for one that is derived from the selection and the place
 * @param keep null to keep all backups
 * @param verifyEverySeconds 0 for never; null to leave it as it is, or for a new schedule every
 *     week
 * @param replace changes the schedule of that name, or else the only one with the same VMs and
 *     place; without it, no schedule is changed
 */
public record ScheduleRequest(
        @Nullable String name,
        VmSelection selection,
        BackupPlace place,
        long everySeconds,
        @Nullable RetentionChange keep,
        @Nullable Long verifyEverySeconds,
        boolean replace) {
    /** Checks the name and the intervals. */
    public ScheduleRequest {
        if (name != null && !name.matches("[A-Za-z0-9][\\w.-]{0,63}")) {
            throw CommandException.usage(
                    "invalid name of a schedule; use at most 64 letters, digits, '.', '_' and '-'.");
        }
        BackupSchedule.checkInterval(everySeconds, "backups");
        if (verifyEverySeconds != null && verifyEverySeconds != 0) {
            BackupSchedule.checkInterval(verifyEverySeconds, "verifications");
        }
    }

    /** Returns what the audit log shows. */
    @Override
    public String toString() {
        String text = "%s to %s every %d s".formatted(selection, place, everySeconds);
        return (keep == null ? text : text + ", keep " + keep) + (replace ? ", replacing" : "");
    }
}
