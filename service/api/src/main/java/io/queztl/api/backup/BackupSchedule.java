package io.queztl.api.backup;

import io.queztl.base.CommandException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The schedule of one VM, as builds before 0.5.0 stored it.
 *
 * @param keep applied to the VM's backups in the place after each success; null to keep all
 */
public record BackupSchedule(BackupPlace place, long everySeconds, @Nullable Retention keep) {
    /** Checks the interval. */
    public BackupSchedule {
        checkInterval(everySeconds, "backups");
    }

    static void checkInterval(long seconds, String tasks) {
        if (seconds < 1 || seconds > Duration.ofDays(366).toSeconds()) {
            throw CommandException.usage(
                    "the time between two %s must be from a second to a year.".formatted(tasks));
        }
    }
}
