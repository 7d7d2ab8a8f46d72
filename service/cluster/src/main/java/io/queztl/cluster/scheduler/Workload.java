package io.queztl.cluster.scheduler;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.VmRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the scheduler knows of a VM.
 *
 * @param id any unique text for a VM that does not exist yet
 * @param name null if it has none yet
 */
public record Workload(String id, @Nullable String name, Demand demand, PlacementSpec placement) {
    /** Returns that of a VM with a record, which does not say whether the VM needs KVM. */
    public static Workload of(VmRecord vm) {
        return new Workload(
                vm.id(), vm.name(), new Demand(vm.cpus(), vm.memoryBytes()), vm.placement());
    }

    /** Returns that of a VM with a definition. */
    public static Workload of(String id, VmDefinition vm) {
        return new Workload(id, vm.spec().name(), Demand.of(vm.spec()), vm.placement());
    }

    /** Returns a copy with another demand. */
    public Workload withDemand(Demand other) {
        return new Workload(id, name, other, placement);
    }

    /** Returns the names by which rules refer to it: its own, and its group's. */
    List<String> names() {
        String group = placement.group();
        if (name == null) {
            return group == null ? List.of() : List.of(group);
        }
        return group == null ? List.of(name) : List.of(name, group);
    }
}
