package io.queztl.machine.cpu;

/**
 * How the vCPUs and the RAM of a VM are divided among its NUMA nodes. Each node is one CPU package.
 * CPUID tells packages apart by the upper bits of the APIC id, so a node's ids begin at a multiple
 * of a power of two.
 *
 * @param cpus a multiple of {@code nodes}
 */
public record Topology(int cpus, int nodes) {
    /** The most nodes that a VM can have. */
    public static final int MAX_NODES = 32;

    /** Higher ids would need interrupt remapping; 255 is the broadcast address. */
    public static final int MAX_APIC_ID = 254;

    /** A node's RAM begins at a multiple of the size of a large page. */
    private static final long ALIGNMENT = 2 << 20;

    /** Checks that all nodes have the same number of vCPUs. */
    public Topology {
        if (nodes < 1 || nodes > MAX_NODES || cpus < 1 || cpus % nodes != 0) {
            throw new IllegalArgumentException("%d vCPUs on %d nodes".formatted(cpus, nodes));
        }
    }

    /** Returns the number of vCPUs of each node. */
    public int cpusPerNode() {
        return cpus / nodes;
    }

    /** Returns how many bits of an APIC id number the cores of a package. */
    public int coreBits() {
        return Integer.SIZE - Integer.numberOfLeadingZeros(cpusPerNode() - 1);
    }

    /** Returns the node of a vCPU. */
    public int nodeOf(int index) {
        return index / cpusPerNode();
    }

    /** Returns the APIC id of a vCPU. */
    public int apicId(int index) {
        return nodeOf(index) << coreBits() | index % cpusPerNode();
    }

    /** Returns the index of the vCPU with an APIC id, or -1 if there is none. */
    public int indexOf(int apicId) {
        int node = apicId >>> coreBits();
        int core = apicId & (1 << coreBits()) - 1;
        return apicId >= 0 && node < nodes && core < cpusPerNode()
                ? node * cpusPerNode() + core
                : -1;
    }

    /**
     * Returns the offset in RAM where a node's share begins; for {@link #nodes}, the end of RAM.
     */
    public long memoryStart(int node, long ramBytes) {
        return node == nodes ? ramBytes : node * (ramBytes / nodes & -ALIGNMENT);
    }
}
