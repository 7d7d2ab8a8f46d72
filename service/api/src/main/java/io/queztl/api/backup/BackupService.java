package io.queztl.api.backup;

import io.queztl.api.control.VmStream;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads backups. The daemon does the work, and gives it up when its caller leaves.
 * Failures are reported as {@code CommandException}; {@code progress} receives warnings and lines
 * about slow steps.
 */
public interface BackupService {
    /** Creates a place on this node, unless it exists; also one that has existed before. */
    void init(BackupPlace place) throws InterruptedException;

    /**
     * Backs a persistent VM up, on the node that has it. A place that this node or its cluster has
     * never used is created.
     *
     * @param full read and store everything again
     */
    BackupInfo create(String vm, BackupPlace place, boolean full, Consumer<String> progress)
            throws InterruptedException;

    /**
     * Backs up all that is selected, one after the other. It continues after a failure, and reports
     * that in the end.
     *
     * @param taken receives each new backup
     */
    void createAll(
            VmSelection selection,
            BackupPlace place,
            boolean full,
            Consumer<BackupInfo> taken,
            Consumer<String> progress)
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

    /** Creates VMs on this node, and returns their names. Refusals come before data is read. */
    List<String> restoreAll(RestoreRequest request, BackupPlace place, Consumer<String> progress)
            throws InterruptedException;

    /**
     * Creates one volume of a backup on this node, and returns its name.
     *
     * @param name null for the one that it had, or else a similar one
     */
    String restoreVolume(
            String backup,
            BackupPlace place,
            String volume,
            @Nullable String name,
            Consumer<String> progress)
            throws InterruptedException;

    /** Describes a file of a backup, or what is in a folder. */
    List<BackupFile> files(BackupPath path, BackupPlace place, boolean recursive)
            throws InterruptedException;

    /**
     * Returns a file or folder of a backup as a tar archive, in frames of output. Frames of errors
     * have warnings.
     */
    VmStream extract(BackupPath path, BackupPlace place) throws InterruptedException;

    /** Lists the backups by name, with the damage that is known without reading their data. */
    List<BackupInfo> list(BackupPlace place) throws InterruptedException;

    /**
     * Reads all data of the named backups, or of all if none is named, and reports on each. A place
     * without backups is an error.
     */
    List<BackupInfo> verify(List<String> backups, BackupPlace place) throws InterruptedException;

    /**
     * Deletes the backups that a retention does not keep, and returns their names.
     *
     * @param vm the name or id of a VM, or that which a deleted one has in its backups; null for
     *     all VMs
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

    /** Keeps retentions and {@link #remove} from deleting backups. */
    void protect(List<String> backups, BackupPlace place) throws InterruptedException;

    /** Undoes {@link #protect}, and removes the marks that killed readers have left in restic. */
    void unprotect(List<String> backups, BackupPlace place) throws InterruptedException;

    /**
     * Sets a schedule for this node or its whole cluster, and returns its name. It covers the VMs
     * that have the given names now, whatever they are named later.
     */
    String setSchedule(ScheduleRequest request, Consumer<String> progress)
            throws InterruptedException;

    /** Removes a schedule by its name. Its backups stay. */
    void removeSchedule(String name, Consumer<String> progress) throws InterruptedException;

    /**
     * Removes the schedules that have exactly this selection, and returns their names.
     *
     * @param place null for all places
     */
    List<String> removeSchedules(
            VmSelection selection, @Nullable BackupPlace place, Consumer<String> progress)
            throws InterruptedException;

    /**
     * Lists the schedules, once for each VM that they select.
     *
     * @param allNodes include those of the other members that answer
     */
    List<ScheduleInfo> schedules(boolean allNodes) throws InterruptedException;
}
