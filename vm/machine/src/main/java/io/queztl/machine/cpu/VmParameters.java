package io.queztl.machine.cpu;

import io.queztl.machine.bus.Bus;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.OtherNodes;
import io.queztl.machine.time.Timers;
import org.jspecify.annotations.Nullable;

/**
 * What an accelerator needs to make the CPUs of a VM. The buses may still be empty.
 *
 * @param memory the RAM
 * @param mmio what answers guest-physical accesses where there is no RAM
 * @param ports what answers IN and OUT
 * @param timers the VM's clock, which drives the TSC and kvmclock, and what waits for it
 * @param cpus how many vCPUs, at least 1
 * @param cpuModel what the vCPUs are, until they get a state that says otherwise
 * @param nodes the number of NUMA nodes, of which the accelerator may support only one
 * @param peers null unless the other nodes are other processes; only this node's vCPUs are made
 *     then
 */
public record VmParameters(
        GuestMemory memory,
        Bus mmio,
        Bus ports,
        Timers timers,
        int cpus,
        CpuModel cpuModel,
        int nodes,
        @Nullable OtherNodes peers) {
    /** Creates the parameters of a VM with one node. */
    public VmParameters(
            GuestMemory memory, Bus mmio, Bus ports, Timers timers, int cpus, CpuModel cpuModel) {
        this(memory, mmio, ports, timers, cpus, cpuModel, 1, null);
    }

    /** Returns how the vCPUs are divided among the nodes. */
    public Topology topology() {
        return new Topology(cpus, nodes);
    }

    /** Returns a copy for one node of a distributed VM. */
    public VmParameters with(OtherNodes others) {
        return new VmParameters(memory, mmio, ports, timers, cpus, cpuModel, nodes, others);
    }
}
