package io.queztl.cluster.scheduler;

/**
 * The size of a node, and how much of it is in use.
 *
 * @param drained it accepts no VMs
 * @param kvm its user can open {@code /dev/kvm}, and no self-test has found it unusable
 * @param usedCpus the vCPUs of its running and starting VMs
 * @param usedMemoryBytes their RAM, whether or not the guests have touched it
 * @param freeMemoryBytes what its host has available, less the RAM of the VMs that are starting
 */
public record NodeLoad(
        String node,
        boolean drained,
        boolean kvm,
        int cpus,
        long memoryBytes,
        long usedCpus,
        long usedMemoryBytes,
        long freeMemoryBytes) {
    /** Returns the load with one more VM, which has not started yet. */
    public NodeLoad plus(Demand vm) {
        return new NodeLoad(
                node,
                drained,
                kvm,
                cpus,
                memoryBytes,
                usedCpus + vm.cpus(),
                usedMemoryBytes + vm.memoryBytes(),
                Math.max(freeMemoryBytes - vm.memoryBytes(), 0));
    }

    /**
     * Returns the load without a VM. How much host memory that frees is not known, so none counts.
     */
    NodeLoad minus(Demand vm) {
        return new NodeLoad(
                node,
                drained,
                kvm,
                cpus,
                memoryBytes,
                Math.max(usedCpus - vm.cpus(), 0),
                Math.max(usedMemoryBytes - vm.memoryBytes(), 0),
                freeMemoryBytes);
    }

    /** Returns the larger of the vCPUs for each CPU, and the guest RAM for each byte of memory. */
    public double ratio() {
        return Math.max(
                (double) usedCpus / Math.max(cpus, 1),
                (double) usedMemoryBytes / Math.max(memoryBytes, 1));
    }

    /** Returns a copy of a node that is drained, or is not. */
    public NodeLoad withDrained(boolean other) {
        return new NodeLoad(
                node, other, kvm, cpus, memoryBytes, usedCpus, usedMemoryBytes, freeMemoryBytes);
    }
}
