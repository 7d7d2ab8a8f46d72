package io.queztl.vmm.acpi;

import io.queztl.machine.cpu.Topology;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;

/** The contents of the tables that describe NUMA nodes (ACPI 6.5, sections 5.2.16 and 5.2.17). */
final class NumaTables {
    private static final int ENABLED = 1;
    private static final int LOCAL_DISTANCE = 10;

    /** Above 30, Linux neither balances at fork and exec nor wakes tasks across nodes. */
    private static final int REMOTE_DISTANCE = 80;

    private NumaTables() {}

    /** The node of each vCPU and of each range of RAM. */
    static byte[] srat(Topology topology, GuestMemory memory) {
        ByteWriter w = new ByteWriter().u32(1).zeros(8);
        for (int index = 0; index < topology.cpus(); index++) {
            w.u8(0)
                    .u8(16)
                    .u8(topology.nodeOf(index))
                    .u8(topology.apicId(index))
                    .u32(ENABLED)
                    .zeros(8);
        }
        for (int node = 0; node < topology.nodes(); node++) {
            for (RamRegion region : memory.regions()) {
                long start =
                        Math.max(region.ramOffset(), topology.memoryStart(node, memory.ramBytes()));
                long end =
                        Math.min(
                                region.ramOffset() + region.bytes(),
                                topology.memoryStart(node + 1, memory.ramBytes()));
                if (start < end) {
                    w.u8(1).u8(40).u32(node).u16(0).u64(memory.address(start)).u64(end - start);
                    w.u32(0).u32(ENABLED).zeros(8);
                }
            }
        }
        return w.toBytes();
    }

    /** The distances between the nodes. */
    static byte[] slit(int nodes) {
        ByteWriter w = new ByteWriter().u64(nodes);
        for (int from = 0; from < nodes; from++) {
            for (int to = 0; to < nodes; to++) {
                w.u8(from == to ? LOCAL_DISTANCE : REMOTE_DISTANCE);
            }
        }
        return w.toBytes();
    }
}
