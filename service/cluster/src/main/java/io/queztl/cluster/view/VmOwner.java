package io.queztl.cluster.view;

import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.node.VmPresence;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a member does with its own VMs for the cluster, beyond the {@link Node} that it also serves:
 * reports on them, and all that changes their records.
 *
 * <p>A parameter {@code origin} is the member on which the user made the request.
 */
public interface VmOwner {
    /**
     * The load of a node.
     *
     * @param starting the ids of the new VMs that it counts, although they may not run yet
     * @param running the ids of its persistent VMs that run
     * @param cpuModel the newest named CPU model of its accelerator; null from an earlier version
     */
    record Report(
            NodeLoad load,
            List<String> starting,
            List<String> running,
            @Nullable String cpuModel) {}

    /** Returns null unless this node has the VM. */
    @Nullable VmPresence presence(String vm);

    /**
     * Lists this node's VMs.
     *
     * @param accepted receives this node's name at once, which tells a busy node from a silent one
     */
    List<VmInfo> list(boolean all, Consumer<String> accepted)
            throws IOException, InterruptedException;

    /** Returns the names of all VMs of this node, including those without a record. */
    List<String> names() throws IOException;

    /** Returns the names of this node's snapshots. */
    List<String> snapshotNames();

    /** Measures the load of this node. */
    Report report() throws IOException, InterruptedException;

    /** Drops the records of deleted VMs and follows renames now, instead of within a second. */
    void reconcile() throws InterruptedException;

    /** Gives a persistent VM of this node a record unless it has one, and returns its id. */
    String register(String vm) throws InterruptedException;

    /** Registers and creates a VM. */
    VmInfo create(String id, VmDefinition vm, String origin)
            throws IOException, InterruptedException;

    /** Registers, creates and starts a VM, and returns its name. A transient VM gets no record. */
    String run(String id, VmDefinition vm, String origin, Consumer<String> progress)
            throws IOException, InterruptedException;

    /** Changes a VM; a new name must be free in the whole cluster. */
    VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException;

    /**
     * Like {@link #update}, with devices, ports and the root disk.
     *
     * @param origin the member on which the user made the request
     */
    VmInfo updateDevices(String vm, VmUpdate change, String origin)
            throws IOException, InterruptedException;

    /** Starts a VM from a snapshot of this node, and returns its name. */
    String restore(
            String snapshot, RestoreOptions options, String origin, Consumer<String> progress)
            throws IOException, InterruptedException;

    /** Starts copies of a VM on this node, and returns their names. */
    List<String> fork(
            String vm,
            ForkOptions options,
            String origin,
            Consumer<String> progress,
            Consumer<String> started)
            throws IOException, InterruptedException;

    /**
     * Shuts this node's guests down, as {@code queztl host stop} does; false unless all have ended.
     */
    boolean stopGuests(Consumer<String> progress) throws IOException, InterruptedException;

    /** Lets restart policies and failover start this node's VMs again. */
    void allowGuests() throws IOException;
}
