package io.queztl.cluster.failover;

import io.queztl.cluster.scheduler.Decision;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmRecord;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Chooses nodes for VMs that fail over, from one state and one set of loads. */
final class NodeChoice {
    private final ClusterState state;
    private final List<NodeLoad> loads;
    private final Function<VmRecord, Workload> workloads;
    private final Set<String> answering;
    private final Scheduler scheduler;

    NodeChoice(ClusterState state, List<NodeLoad> loads, Function<VmRecord, Workload> workloads) {
        this.state = state;
        this.loads = loads;
        this.workloads = workloads;
        answering = loads.stream().map(NodeLoad::node).collect(Collectors.toSet());
        scheduler = new Scheduler(state, loads);
    }

    /**
     * Chooses the node for a VM whose leases have run out. Nodes that have failed at it get another
     * turn when no other is left.
     *
     * @return null if no node that answers has a copy of it
     */
    @Nullable Decision assign(VmRecord vm, Failovers.Pending pending) {
        Decision first = assign(vm, pending, pending.declined());
        return first != null && first.node() != null || pending.declined().isEmpty()
                ? first
                : assign(vm, pending, List.of());
    }

    /** A node that still has the VM's own folder is preferred, since nothing is lost there. */
    private @Nullable Decision assign(VmRecord vm, Failovers.Pending pending, List<String> except) {
        for (String node : pending.keepers()) {
            if (answering.contains(node)
                    && !except.contains(node)
                    && !state.roster().leaving().contains(node)) {
                return new Decision(node, "it has the VM's disks");
            }
        }
        return afresh(vm, except);
    }

    /** Returns why a restore from the nodes that answer must wait for the user; null if not. */
    @Nullable String shortfall(VmRecord vm) {
        return state.checkpoints().quorum(vm.id()) instanceof Quorum quorum
                ? state.failovers().mustWait(vm, quorum.shortfall(answering::contains))
                : null;
    }

    /** Chooses a node that builds a new folder: another if possible, or else the VM's own. */
    @Nullable Decision afresh(VmRecord vm, List<String> except) {
        Decision other = elsewhere(vm, except);
        if (other == null || other.node() != null || except.contains(vm.node())) {
            return other;
        }
        // The scheduler leaves out the node in the record, which has no folder of the VM.
        Decision same =
                new Scheduler(state.withVm(vm.id(), null), loads)
                        .failOver(workloads.apply(vm), vm.node()::equals);
        return same.node() != null ? same : other;
    }

    /**
     * Chooses another node, preferably one with a copy of the VM.
     *
     * @return null if no node that answers has one
     */
    @Nullable Decision elsewhere(VmRecord vm, List<String> except) {
        List<String> copies = state.checkpoints().holders(vm.id());
        // Without --ha only an order leads here, for a VM that its record describes completely.
        if (vm.placement().failsOver() && copies.stream().noneMatch(answering::contains)) {
            return null;
        }
        Workload workload = workloads.apply(vm);
        Decision near =
                scheduler.failOver(
                        workload, node -> copies.contains(node) && !except.contains(node));
        return near.node() != null
                ? near
                : scheduler.failOver(workload, node -> !except.contains(node));
    }
}
