package io.queztl.cluster.failover;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.cluster.Lease;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The VMs of one state that fail over, and which node's lease covers which. Immutable. */
final class Coverage {
    private final ClusterState state;
    private final List<VmRecord> vms;
    private final Map<String, Map<String, Lease.Grant>> grants = new HashMap<>();

    Coverage(ClusterState state) {
        this.state = state;
        vms =
                state.vms().values().stream()
                        .filter(vm ->
                                vm.placement().failsOver() || state.failovers().isPending(vm.id()))
                        .sorted(Comparator.comparing(VmRecord::id))
                        .toList();
        for (VmRecord vm : vms) {
            Failovers.Entry entry = state.failovers().entry(vm.id());
            if (entry.pending() instanceof Failovers.Pending pending) {
                pending.holders().forEach(this::addParty);
                addParty(vm.node());
                continue;
            }
            // Between the two ends of a migration, its hand-over decides who runs the guest.
            for (String node : nodesOf(vm)) {
                addParty(node).put(vm.id(), new Lease.Grant(entry.since(), entry.wanted()));
            }
        }
    }

    private Map<String, Lease.Grant> addParty(String node) {
        return grants.computeIfAbsent(node, _ -> new HashMap<>());
    }

    /** Returns a VM's node, and then the target of its migration. */
    static List<String> nodesOf(VmRecord vm) {
        return vm.migration() == null
                ? List.of(vm.node())
                : List.of(vm.node(), vm.migration().target());
    }

    /** Returns the coverage of another state; this one if that is the same. */
    Coverage of(ClusterState other) {
        return other.index() == state.index() ? this : new Coverage(other);
    }

    ClusterState state() {
        return state;
    }

    /** Returns the VMs, by id. */
    List<VmRecord> vms() {
        return vms;
    }

    /** Returns whether a node has, had or is about to get a lease for any of the VMs. */
    boolean concerns(String node) {
        return grants.containsKey(node);
    }

    Map<String, Lease.Grant> grants(String node) {
        return Collections.unmodifiableMap(grants.getOrDefault(node, Map.of()));
    }

    /** Returns the lease for a node. The state must have been read after its request. */
    LeaseService.Granted grant(String node, boolean stopping, LeaseTimes times) {
        Long grace = state.failovers().graces().get(node);
        return new LeaseService.Granted(
                state.index(),
                stopping && grace != null ? times.grace() : times.lease(),
                grants(node),
                grace);
    }
}
