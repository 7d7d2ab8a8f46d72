package io.queztl.cluster.scheduler;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Spreads VMs over nodes. A node qualifies if its host has the VM's memory available. Of those, the
 * VM goes to the one whose CPUs and memory are then least committed. Commitments may exceed a node,
 * as they may on a single host: most guests are idle and leave much of their RAM untouched.
 */
public final class Scheduler {
    private Scheduler() {}

    /**
     * Chooses the node for a VM; of equally good ones, the first.
     *
     * @param nodes those that have answered
     * @throws CommandException if none qualifies, with the reason for each
     */
    public static String place(Demand vm, List<NodeLoad> nodes) {
        NodeLoad best = null;
        List<String> reasons = new ArrayList<>();
        for (NodeLoad node : nodes) {
            String obstacle = node.drained() ? "is drained" : obstacle(vm, node);
            if (obstacle != null) {
                reasons.add(node.node() + " " + obstacle);
            } else if (best == null || commitment(node.plus(vm)) < commitment(best.plus(vm))) {
                best = node;
            }
        }
        if (best == null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "no node can take the VM: %s; stop other VMs, or add a node."
                            .formatted(
                                    reasons.isEmpty()
                                            ? "no suitable node answers"
                                            : String.join(", ", reasons)));
        }
        return best.node();
    }

    /**
     * Checks that a node has what a VM needs, whether or not it is drained.
     *
     * @throws CommandException if it does not
     */
    public static void requireRoom(Demand vm, NodeLoad node) {
        String obstacle = obstacle(vm, node);
        if (obstacle != null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "node '%s' %s; choose another node.".formatted(node.node(), obstacle));
        }
    }

    private static @Nullable String obstacle(Demand vm, NodeLoad node) {
        if (vm.kvm() && !node.kvm()) {
            return "has no KVM";
        }
        if (vm.memoryBytes() > node.freeMemoryBytes()) {
            return "has too little memory (%d MiB free, %d MiB needed)"
                    .formatted(node.freeMemoryBytes() >> 20, vm.memoryBytes() >> 20);
        }
        return null;
    }

    /** The sum of squares, so that the scarcer resource weighs more. */
    private static double commitment(NodeLoad node) {
        double cpus = (double) node.usedCpus() / Math.max(node.cpus(), 1);
        double memory = (double) node.usedMemoryBytes() / Math.max(node.memoryBytes(), 1);
        return cpus * cpus + memory * memory;
    }
}
