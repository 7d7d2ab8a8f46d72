package io.queztl.cluster.member;

import io.queztl.api.VmInfo;
import io.queztl.api.cluster.NodeLending.Share;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.node.LocalNode;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The shares of other members' distributed VMs that this daemon has started, and that still run.
 */
public final class VmShares {
    private final Map<Process, Share> running = new ConcurrentHashMap<>();

    /** Lists a share until its process ends. */
    public void add(Share share, Process process) {
        running.put(process, share);
        var _ = process.onExit().thenRun(() -> running.remove(process));
    }

    /** Returns over how many nodes a running VM of this node is spread; 1 for a transient VM. */
    public static int nodesOf(LocalNode local, VmInfo vm) {
        if (vm.id() == null || vm.cpus() == null || vm.cpus() == 1) {
            return 1;
        }
        try {
            return VmSpecJson.read(local.store().get(vm.id()).description(), local.home())
                    .members();
        } catch (CommandException e) {
            return 1; // damaged, or just deleted
        }
    }

    /** Returns the shares, in no particular order. */
    public List<Share> list() {
        return List.copyOf(running.values());
    }
}
