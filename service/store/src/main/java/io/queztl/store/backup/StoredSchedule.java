package io.queztl.store.backup;

import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.base.CommandException;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code backup.json} in a VM's folder, with which it migrates and fails over.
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

    /** Durably replaces a VM's schedule. */
    public void write(StoredVm vm) throws IOException {
        VmFile.write(vm.folder().resolve(FILE), this);
    }

    /** Lists the schedules of a node's VMs, including damaged ones. */
    public static List<ScheduleInfo> list(VmStore vms) {
        List<ScheduleInfo> all = new ArrayList<>();
        for (StoredVm vm : vms.unsorted()) {
            try {
                if (read(vm) instanceof StoredSchedule stored) {
                    BackupSchedule plan = stored.schedule;
                    all.add(
                            new ScheduleInfo(
                                    vm.title(),
                                    vm.id(),
                                    plan.place().toString(),
                                    plan.everySeconds(),
                                    plan.keep(),
                                    stored.succeeded,
                                    stored.problem));
                }
            } catch (IOException e) {
                all.add(
                        new ScheduleInfo(
                                vm.title(),
                                vm.id(),
                                "",
                                0,
                                null,
                                null,
                                "cannot read %s: %s; set the schedule again."
                                        .formatted(FILE, Reasons.of(e))));
            }
        }
        return all;
    }
}
