package io.queztl.cluster.scheduler;

import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A member in a {@link Layout}: its labels, its load, and the room that is left on it. */
final class Site {
    final String name;
    final Map<String, String> labels;

    /** The VMs that are on it, or migrating to it. */
    final List<Workload> vms = new ArrayList<>();

    private final boolean answers;
    private final long cpuLimit;
    private final long memoryLimit;
    private NodeLoad load;

    /**
     * @param measured null if the node is silent
     */
    Site(String name, Settings settings, @Nullable NodeLoad measured) {
        this.name = name;
        labels = settings.labels(name);
        answers = measured != null;
        load = measured != null ? measured : new NodeLoad(name, false, false, 0, 0, 0, 0, 0);
        cpuLimit = limit(load.cpus(), settings.number(Setting.CPU_OVERCOMMIT));
        memoryLimit = limit(load.memoryBytes(), settings.number(Setting.MEMORY_OVERCOMMIT));
    }

    private static long limit(long size, double ratio) {
        // In hundredths, since 100 * 1.15 is less than 115 in binary.
        return Double.isInfinite(ratio) ? Long.MAX_VALUE : size * Math.round(ratio * 100) / 100;
    }

    NodeLoad load() {
        return load;
    }

    void load(NodeLoad other) {
        load = other;
    }

    boolean answers() {
        return answers;
    }

    /** Returns whether it takes VMs at all. */
    boolean isOpen() {
        return answers && !load.drained();
    }

    long spareCpus() {
        return Math.max(cpuLimit - load.usedCpus(), 0);
    }

    long spareMemory() {
        return Math.clamp(
                memoryLimit - load.usedMemoryBytes(), 0, Math.max(load.freeMemoryBytes(), 0));
    }

    /** Returns whether {@link #shortage} is null, and builds no text. */
    boolean fits(Demand vm) {
        return (load.kvm() || !vm.kvm())
                && vm.cpus() <= spareCpus()
                && vm.memoryBytes() <= spareMemory();
    }

    /** Says what the node lacks for a VM, as the rest of a sentence; null if nothing. */
    @Nullable String shortage(Demand vm) {
        if (vm.kvm() && !load.kvm()) {
            return "has no KVM";
        }
        if (vm.memoryBytes() > load.freeMemoryBytes()) {
            return "has too little memory (%d MiB free, %d MiB needed)"
                    .formatted(load.freeMemoryBytes() >> 20, vm.memoryBytes() >> 20);
        }
        return excess(vm);
    }

    /** Says which overcommit ratio a VM would exceed; null if none. */
    @Nullable String excess(Demand vm) {
        if (vm.cpus() > spareCpus()) {
            return "would exceed cpu-overcommit (%d of %d vCPUs given, %d needed)"
                    .formatted(load.usedCpus(), cpuLimit, vm.cpus());
        }
        if (vm.memoryBytes() > Math.max(memoryLimit - load.usedMemoryBytes(), 0)) {
            return "would exceed memory-overcommit (%d of %d MiB given, %d MiB needed)"
                    .formatted(
                            load.usedMemoryBytes() >> 20,
                            memoryLimit >> 20,
                            vm.memoryBytes() >> 20);
        }
        return null;
    }

    /** Returns the load with a VM as a sum of squares, so that the scarcer resource weighs more. */
    double commitment(Demand vm) {
        double cpus = (double) (load.usedCpus() + vm.cpus()) / Math.max(load.cpus(), 1);
        double memory =
                (double) (load.usedMemoryBytes() + vm.memoryBytes())
                        / Math.max(load.memoryBytes(), 1);
        return cpus * cpus + memory * memory;
    }
}
