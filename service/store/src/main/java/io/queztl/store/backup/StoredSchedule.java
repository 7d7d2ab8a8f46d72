package io.queztl.store.backup;

import io.queztl.api.backup.BackupSchedule;
import io.queztl.base.CommandException;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code backup.json} in a VM's folder, in which earlier versions have its schedule. The
 * daemon moves it to the {@link ScheduleBook}.
 *
 * @param succeeded when the last successful backup began
 * @param problem why the last attempt has failed; null if it has not
 */
public record StoredSchedule(
        BackupSchedule schedule, @Nullable Instant succeeded, @Nullable String problem) {
    /** Its name. */
    public static final String FILE = "backup.json";

    /** Reads a VM's schedule; null if it has none. */
    public static @Nullable StoredSchedule read(StoredVm vm) throws IOException {
        Path file = vm.folder().resolve(FILE);
        try {
            return Files.exists(file) ? VmFile.read(file, StoredSchedule.class) : null;
        } catch (CommandException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
