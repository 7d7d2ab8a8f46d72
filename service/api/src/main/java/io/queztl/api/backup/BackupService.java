package io.queztl.api.backup;

import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads backups. The daemon does the work, and gives it up when its caller leaves.
 * Failures are reported as {@code CommandException}; {@code progress} receives warnings and lines
 * about slow steps.
 */
public interface BackupService {
    /**
     * Backs a persistent VM up, on the node that has it. A place that does not exist is created.
     *
     * @param full read and store everything again
     */
    BackupInfo create(String vm, BackupPlace place, boolean full, Consumer<String> progress)
            throws InterruptedException;

    /** Backs up the cluster's settings, node labels, networks, groups and tokens. */
    BackupInfo createOfCluster(BackupPlace place) throws InterruptedException;

    /**
     * Creates a stopped VM on this node, or adds a cluster's configuration to this cluster.
     *
     * @param name for the VM; null for the one that it had
     * @return the VM's name; null for the backup of a cluster
     */
    @Nullable String restore(
            String backup, BackupPlace place, @Nullable String name, Consumer<String> progress)
            throws InterruptedException;

    /** Lists the backups by name, with the damage that is known without reading their data. */
    List<BackupInfo> list(BackupPlace place) throws InterruptedException;

    /** Reads all data of the named backups, or of all if none is named, and reports on each. */
    List<BackupInfo> verify(List<String> backups, BackupPlace place) throws InterruptedException;

    /**
     * Deletes the backups that a retention does not keep, and returns their names.
     *
     * @param vm the name or id that a VM has in its backups; null for all VMs
     */
    List<String> prune(
            @Nullable String vm,
            BackupPlace place,
            Retention keep,
            boolean dryRun,
            Consumer<String> progress)
            throws InterruptedException;

    /** Deletes backups, which may be damaged. */
    void remove(List<String> backups, BackupPlace place, Consumer<String> progress)
            throws InterruptedException;

    /** Sets a VM's schedule; null removes it. */
    void schedule(String vm, @Nullable BackupSchedule schedule) throws InterruptedException;

    /**
     * Lists the schedules.
     *
     * @param allNodes include those of the other members that answer
     */
    List<ScheduleInfo> schedules(boolean allNodes) throws InterruptedException;
}
