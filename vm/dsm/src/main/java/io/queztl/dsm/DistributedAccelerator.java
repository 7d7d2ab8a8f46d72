package io.queztl.dsm;

import io.queztl.dsm.memory.SharedMemory;
import io.queztl.dsm.transport.Wire;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import java.util.List;
import java.util.Map;

/** Runs a VM's first NUMA node in this process, and each other one as a {@link SecondaryNode}. */
public final class DistributedAccelerator implements Accelerator {
    /** Starts the other nodes of a VM. */
    @FunctionalInterface
    public interface Connector {
        /** Returns when they are connected to each other, and to this node. */
        Connected connect(VmParameters machine);
    }

    /**
     * The other nodes of a VM.
     *
     * @param wires by node
     */
    public record Connected(NodePlan plan, Map<Integer, Wire> wires) {}

    private final Accelerator software;
    private final int nodes;
    private final Connector connector;

    /**
     * Creates the accelerator of a VM with that many nodes.
     *
     * @param software makes the vCPUs of this node
     */
    public DistributedAccelerator(Accelerator software, int nodes, Connector connector) {
        this.software = software;
        this.nodes = nodes;
        this.connector = connector;
    }

    /** Returns the most of a guest's RAM that one of its nodes holds. */
    public static long residentLimit(long ramBytes, int nodes) {
        long share = ramBytes / nodes;
        return Math.min(ramBytes, share + SharedMemory.foreignLimit(share));
    }

    @Override
    public long residentLimit(long ramBytes) {
        return residentLimit(ramBytes, nodes);
    }

    @Override
    public String name() {
        return software.name();
    }

    @Override
    public List<CpuModel> cpuModels() {
        return software.cpuModels();
    }

    @Override
    public CpuModel cpuModel(String name) {
        return software.cpuModel(name);
    }

    @Override
    public VmCpus create(VmParameters machine) {
        Connected others = connector.connect(machine);
        return new FirstNode(others.plan(), others.wires(), software, machine);
    }
}
