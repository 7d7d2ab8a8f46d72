package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupSchedule;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.DurableFiles;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Takes the scheduled backups of this node's VMs, one at a time. */
final class Schedules {
    /** How soon a VM that has arrived with a schedule is noticed. */
    private static final long SCAN_SECONDS = 5;

    private static final long RETRY_SECONDS = 300;

    private final VmStore vms;
    private final Task task;
    private final NodeLog log;
    private final Semaphore wakeUps = new Semaphore(0);

    /** By the VM's id. It is in memory, since a full disk may keep a result from being stored. */
    private final Map<String, Long> notBeforeNanos = new ConcurrentHashMap<>();

    private volatile boolean any;

    /** Takes a backup, and applies the retention. */
    @FunctionalInterface
    interface Task {
        void run(StoredVm vm, BackupSchedule schedule) throws InterruptedException;
    }

    Schedules(VmStore vms, Task task, NodeLog log) {
        this.vms = vms;
        this.task = task;
        this.log = log;
    }

    boolean any() {
        return any;
    }

    synchronized void set(StoredVm vm, @Nullable BackupSchedule schedule) {
        vm.requireHere();
        try {
            if (schedule == null) {
                DurableFiles.delete(vm.folder().resolve(StoredSchedule.FILE));
            } else {
                new StoredSchedule(schedule, null, null).write(vm);
            }
        } catch (IOException e) {
            throw DataFolder.refused(vm.folder(), "cannot store the schedule", e);
        }
        notBeforeNanos.remove(vm.id());
        wakeUps.release();
    }

    /** Runs until the thread is interrupted. */
    void run() {
        ServiceLoop.run(
                "taking scheduled backups",
                log,
                () -> {
                    List<StoredVm> scheduled =
                            vms.folders().stream()
                                    .filter(vm ->
                                            Files.exists(vm.folder().resolve(StoredSchedule.FILE)))
                                    .toList();
                    any = !scheduled.isEmpty();
                    for (StoredVm vm : scheduled) {
                        try {
                            runIfDue(vm);
                        } catch (IOException e) {
                            vm.warn(
                                    Schedules.class,
                                    "cannot read or record its backup schedule",
                                    e,
                                    "backups may be missed; set it again with 'queztl backup"
                                            + " schedule'");
                        }
                    }
                    boolean _ = wakeUps.tryAcquire(SCAN_SECONDS, TimeUnit.SECONDS);
                    return true;
                });
    }

    private void runIfDue(StoredVm folder) throws IOException, InterruptedException {
        Instant now = Instant.now();
        StoredSchedule stored = StoredSchedule.read(folder);
        if (stored == null
                || !isDue(folder, stored, now)
                || !(vms.find(folder.id()) instanceof StoredVm vm)) {
            return;
        }
        BackupSchedule schedule = stored.schedule();
        notBeforeNanos.put(
                vm.id(),
                System.nanoTime()
                        + TimeUnit.SECONDS.toNanos(
                                Math.min(schedule.everySeconds(), RETRY_SECONDS)));
        try {
            task.run(vm, schedule);
            record(vm, new StoredSchedule(schedule, now, null));
        } catch (RuntimeException e) {
            String problem =
                    e instanceof CommandException ? String.valueOf(e.getMessage()) : e.toString();
            log.warn(problem);
            record(vm, new StoredSchedule(schedule, stored.succeeded(), problem));
        }
    }

    /** A success far in the future comes from a wrong clock, and must not suspend the schedule. */
    private boolean isDue(StoredVm vm, StoredSchedule stored, Instant now) {
        Long notBefore = notBeforeNanos.get(vm.id());
        return vm.isHere()
                && (notBefore == null || System.nanoTime() - notBefore >= 0)
                && (stored.succeeded() == null
                        || Duration.between(stored.succeeded(), now).abs().toSeconds()
                                >= stored.schedule().everySeconds());
    }

    private synchronized void record(StoredVm vm, StoredSchedule result) throws IOException {
        if (vm.isHere()
                && StoredSchedule.read(vm) instanceof StoredSchedule current
                && current.schedule().equals(result.schedule())) {
            result.write(vm);
        }
    }
}
