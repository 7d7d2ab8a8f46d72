package io.queztl.cluster.scheduler;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.spec.NodeLabels;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.VmRecord;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/** A cluster without processes, in which every VM runs and uses all its memory. */
final class World {
    static final long GIB = 1L << 30;

    final Map<String, VmRecord> vms = new LinkedHashMap<>();
    final Set<String> silent = new HashSet<>();
    private final Map<String, NodeLoad> sizes = new LinkedHashMap<>();
    private ClusterState rest = ClusterState.EMPTY;

    World node(String name, int cpus, long gibibytes, String... labels) {
        sizes.put(
                name,
                new NodeLoad(name, false, false, cpus, gibibytes * GIB, 0, 0, gibibytes * GIB));
        commit(new MemberChange.AddMember(new Member(name, new NodeAddress(name, 1), name, false)));
        return commit(
                new SettingChange.LabelNode(name, NodeLabels.parse(List.of(labels)), List.of()));
    }

    /** Adds nodes of 4 CPUs and 8 GiB. */
    World nodes(String... names) {
        Stream.of(names).forEach(name -> node(name, 4, 8));
        return this;
    }

    World set(Setting setting, Object value) {
        return commit(new SettingChange.Configure(setting.key(), value.toString()));
    }

    /** Applies a change that concerns no VM. */
    World commit(Change change) {
        rest = change.apply(rest);
        return this;
    }

    ClusterState state() {
        return rest.withVms(vms);
    }

    Map<String, String> labels(String node) {
        return rest.settings().labels(node);
    }

    List<NodeLoad> loads() {
        Map<String, NodeLoad> loads = new LinkedHashMap<>(sizes);
        loads.keySet().removeAll(silent);
        for (VmRecord vm : vms.values()) {
            loads.computeIfPresent(vm.node(), (_, load) -> load.plus(Workload.of(vm).demand()));
        }
        return List.copyOf(loads.values());
    }

    Scheduler scheduler() {
        return new Scheduler(state(), loads());
    }

    /** Returns a VM whose id is its name. */
    static Workload vm(String name, int cpus, long gibibytes, PlacementSpec placement) {
        return new Workload(name, name, new Demand(cpus, gibibytes * GIB), placement);
    }

    static PlacementSpec labelled(String... labels) {
        return new PlacementSpec(
                PlacementSpec.Ha.OFF,
                NodeLabels.parse(List.of(labels)),
                List.of(),
                List.of(),
                null);
    }

    static PlacementSpec with(String name) {
        return new PlacementSpec(PlacementSpec.Ha.OFF, Map.of(), List.of(name), List.of(), null);
    }

    static PlacementSpec apartFrom(String name) {
        return new PlacementSpec(PlacementSpec.Ha.OFF, Map.of(), List.of(), List.of(name), null);
    }

    /** Lets a new scheduler place a VM, and records it if a node takes it. */
    Decision place(Workload vm) {
        Decision decision = scheduler().place(vm);
        if (decision.node() != null) {
            put(vm, decision.node(), true);
        }
        return decision;
    }

    void put(Workload vm, String node, boolean movable) {
        vms.put(
                vm.id(),
                new VmRecord(
                                vm.id(),
                                vm.id(),
                                node,
                                0,
                                vm.demand().cpus(),
                                vm.demand().memoryBytes(),
                                "",
                                null)
                        .withPlacement(vm.placement())
                        .because(new VmRecord.Reason("put", movable)));
    }

    VmRecord record(String id) {
        return Objects.requireNonNull(vms.get(id));
    }

    void move(String id, String node) {
        VmRecord vm = record(id);
        vms.put(id, vm.placed(node, vm.epoch() + 1, null).because(vm.reason()));
    }

    List<VmRecord> on(String node) {
        return vms.values().stream().filter(vm -> vm.node().equals(node)).toList();
    }
}
