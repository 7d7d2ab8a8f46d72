package io.queztl.cluster.scheduler;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.machine.cpu.CpuModelName;

/**
 * What a VM needs of a node.
 *
 * @param kvm it runs only under KVM
 */
public record Demand(int cpus, long memoryBytes, boolean kvm) {
    /** Creates the demand of a VM that runs with either accelerator. */
    public Demand(int cpus, long memoryBytes) {
        this(cpus, memoryBytes, false);
    }

    Demand plus(Demand other) {
        return new Demand(cpus + other.cpus, memoryBytes + other.memoryBytes, kvm || other.kvm);
    }

    /** Returns the demand of a VM; of a distributed one, that of its first node. */
    public static Demand of(VmSpec spec) {
        return new Demand(
                spec.cpus() / spec.members(),
                spec.memoryBytes() / spec.members(),
                spec.accelerator() == AcceleratorChoice.KVM
                        || CpuModelName.isHost(spec.cpuModel()));
    }
}
