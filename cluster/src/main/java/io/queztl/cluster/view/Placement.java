package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.HostTies;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.state.ClusterState;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Chooses the node for a VM that was requested on this one, and sends that node what it boots. */
final class Placement {
    private final Cluster cluster;

    /** The VMs that have a node, which may not know of them yet; by id. Guarded by this. */
    private final Map<String, Choice> pending = new HashMap<>();

    private record Choice(String node, Demand demand) {}

    /** Creates a VM on the chosen node. */
    @FunctionalInterface
    interface Creation<T> {
        T on(String node, String id, VmDefinition vm) throws IOException, InterruptedException;
    }

    Placement(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Places a VM, and returns the result of its creation. */
    <T> T place(VmDefinition vm, Consumer<String> progress, Creation<T> creation)
            throws IOException, InterruptedException {
        vm.validate();
        if (vm.spec().name() != null) {
            VmStore.checkName(vm.spec().name());
        }
        String id = VmStore.newId();
        try {
            String node = choose(id, vm, vm.autoRemove() ? cluster.store().current() : quorum());
            if (node.equals(cluster.self())) {
                return creation.on(node, id, vm);
            }
            VmDefinition supplied =
                    new GuestSupply(cluster)
                            .supply(node, vm, step -> progress.accept("queztl: " + step + " ..."));
            return creation.on(node, id, supplied.withFolder(null));
        } finally {
            synchronized (this) {
                pending.remove(id);
            }
        }
    }

    private ClusterState quorum() throws InterruptedException {
        try {
            return cluster.store().latest();
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
            throw new CommandException(
                    e.code(),
                    "cannot create the VM: the cluster has no quorum; see 'queztl cluster status', or add --local to run it on this node alone.",
                    e);
        }
    }

    private String choose(String id, VmDefinition vm, ClusterState state)
            throws InterruptedException {
        Demand demand = Demand.of(vm.spec());
        String requested = vm.node();
        String tie = tie(vm.spec());
        String only = requested != null ? requested : tie != null ? cluster.self() : null;
        if (only != null) {
            check(state, only, vm.spec(), requested == null ? tie : null);
        }
        // A VM that can only be here starts as it would without a cluster.
        if (requested == null && tie != null) {
            return cluster.self();
        }
        List<VmOwner.Report> reports =
                new NodeLoads(cluster)
                        .reports(only == null ? state.members().keySet() : List.of(only));
        synchronized (this) {
            List<NodeLoad> loads = withPending(reports);
            if (only != null && loads.isEmpty()) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "node '%s' does not answer; choose another node, or see 'queztl cluster status'."
                                .formatted(only));
            }
            if (only != null) {
                Scheduler.requireRoom(demand, loads.getFirst());
            }
            String node = Scheduler.place(demand, loads);
            pending.put(id, new Choice(node, demand));
            return node;
        }
    }

    private @Nullable String tie(VmSpec spec) {
        String tie = HostTies.first(spec);
        return tie != null ? tie : new VmNetworking(cluster).tie(spec);
    }

    /**
     * Checks the only node that a VM may run on.
     *
     * @param tie why it has to; null if the user chose the node
     */
    private void check(ClusterState state, String node, VmSpec spec, @Nullable String tie) {
        if (state.member(node).drained()) {
            String reason = tie == null ? "" : ", and the VM uses %s there".formatted(tie);
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%s' is drained%s; use another node, or run 'queztl cluster drain --undo %s'."
                            .formatted(node, reason, node));
        }
        String file = node.equals(cluster.self()) ? null : HostTies.firstFile(spec);
        if (file != null) {
            throw CommandException.usage(
                    "cannot run the VM on node '%s': it uses %s of node '%s'; run the command on '%s', or start the VM here and migrate it."
                            .formatted(node, file, cluster.self(), node));
        }
    }

    private List<NodeLoad> withPending(List<VmOwner.Report> reports) {
        List<NodeLoad> loads = new ArrayList<>();
        for (VmOwner.Report report : reports) {
            NodeLoad load = report.load();
            for (Map.Entry<String, Choice> each : pending.entrySet()) {
                Choice choice = each.getValue();
                if (choice.node().equals(load.node())
                        && !report.starting().contains(each.getKey())) {
                    load = load.plus(choice.demand());
                }
            }
            loads.add(load);
        }
        return loads;
    }
}
