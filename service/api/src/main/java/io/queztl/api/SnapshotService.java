package io.queztl.api;

import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots of a node, and the VMs that start from a saved state.
 *
 * <p>A restored or forked VM is a persistent VM like any other, unless it is auto-removed. Its
 * first start resumes the saved state; later starts boot from its own disks. It needs neither the
 * snapshot nor its parent VM.
 *
 * <p>All methods are thread-safe, and report failures as {@link CommandException}. A {@code
 * progress} parameter receives lines about slow steps, chosen ports and warnings.
 */
public interface SnapshotService {
    /**
     * Saves a running VM, which keeps running.
     *
     * @param name of the snapshot; null for the VM's name and a number
     * @param full write everything, instead of sharing files with the previous snapshot
     */
    Operation.Taken take(String vm, @Nullable String name, boolean full);

    /** Lists all snapshots by name, including the damaged ones. */
    List<SnapshotInfo> list();

    /** Returns what a snapshot contains. */
    SnapshotDetails inspect(String snapshot);

    /** Deletes a snapshot. VMs that were restored from it are not affected. */
    void remove(String snapshot);

    /**
     * Starts a new VM from a snapshot. Like {@link Node#run}, it takes the name from a stopped VM.
     *
     * @return the VM's name
     */
    String restore(String snapshot, RestoreOptions options, Consumer<String> progress)
            throws IOException, InterruptedException;

    /**
     * Starts copies of a running VM. If one fails to start, the others still run.
     *
     * @param started receives the name of each copy that runs, in order, also if the call fails
     * @return the names of the copies
     */
    List<String> fork(
            String vm, ForkOptions options, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException;

    /** Starts copies of a running VM, and returns their names. */
    default List<String> fork(String vm, ForkOptions options, Consumer<String> progress)
            throws IOException, InterruptedException {
        return fork(vm, options, progress, name -> {});
    }

    /**
     * Replaces the memory and the disks of a persistent VM by those of a snapshot, and starts it. A
     * running VM is force stopped first. The VM keeps its id, name, ports and definition. After a
     * crash it has either all of its old disks or all of the snapshot's.
     *
     * @param fromOtherVm true to accept a snapshot that was not taken of this VM
     * @return the VM's name
     * @throws CommandException if the snapshot is damaged, or has another guest or other devices;
     *     the VM is unchanged then
     */
    String rollback(
            String snapshot, String vm, Consumer<String> progress, @Nullable Boolean fromOtherVm)
            throws IOException, InterruptedException;
}
