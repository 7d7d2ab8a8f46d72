package io.queztl.cluster.scheduler;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.PlacementRules;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Says why a VM is on its node, or what it is waiting for. */
public final class Explanations {
    private Explanations() {}

    /**
     * Returns the text for {@code queztl inspect}; null for a VM without a record.
     *
     * @param answers whether the VM's node answers
     */
    public static @Nullable String of(ClusterState state, String id, boolean answers) {
        VmRecord vm = state.vms().get(id);
        if (vm == null) {
            return null;
        }
        if (state.failovers().explain(vm) instanceof String failover) {
            return failover;
        }
        if (!answers) {
            return "waiting for node '%s', which does not answer%s"
                    .formatted(
                            vm.node(),
                            vm.placement().failsOver()
                                    ? ""
                                    : "; only VMs with --ha start elsewhere");
        }
        List<String> clauses = new ArrayList<>();
        if (vm.migration() != null) {
            clauses.add("migrating to node '%s'".formatted(vm.migration().target()));
        }
        clauses.add(origin(vm));
        if (brokenRule(state, vm) instanceof String rule) {
            clauses.add("against its placement, the node now " + rule);
        }
        if (state.settings().isOn(Setting.REBALANCE) && !Rebalancer.mayMove(state, vm)) {
            clauses.add("rebalancing leaves it there");
        }
        return String.join("; ", clauses);
    }

    private static String origin(VmRecord vm) {
        if (vm.reason() != null) {
            return vm.reason().text();
        }
        return vm.node().equals(vm.origin())
                ? "it was created on this node"
                : "it was migrated to this node on request";
    }

    private static @Nullable String brokenRule(ClusterState state, VmRecord vm) {
        if (PlacementRules.obstacle(state, vm, vm.node()) instanceof String obstacle) {
            return obstacle;
        }
        for (String name : vm.placement().affinity()) {
            if (state.vms().values().stream()
                    .noneMatch(other -> other.isCalled(name) && other.isAt(vm.node()))) {
                return Rules.lacksPartner(name);
            }
        }
        return null;
    }
}
