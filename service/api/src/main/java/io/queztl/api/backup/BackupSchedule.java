package io.queztl.api.backup;

import io.queztl.base.CommandException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How the daemon backs a VM up by itself.
 *
 * @param keep applied to the VM's backups in the place after each success; null to keep all
 */
public record BackupSchedule(BackupPlace place, long everySeconds, @Nullable Retention keep) {
    /** Checks the interval. */
    public BackupSchedule {
        if (everySeconds < 1 || everySeconds > Duration.ofDays(366).toSeconds()) {
            throw CommandException.usage(
                    "the time between two backups must be from a second to a year.");
        }
    }
}
