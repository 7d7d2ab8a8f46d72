package io.queztl.machine.node;

import java.util.List;

/**
 * The counters of one node of a distributed VM, since its start.
 *
 * @param readFaults how often a vCPU has waited for a page to read it
 * @param waitNanos the time that its vCPUs have waited, added up
 * @param pushes the pages that it has received without asking
 * @param foreignBytes the memory that it uses for other nodes' shares of RAM
 * @param hotPages the pages with the most recent faults, hottest first
 */
public record NodeActivity(
        String name,
        int cpus,
        long readFaults,
        long writeFaults,
        long waitNanos,
        long pushes,
        long foreignBytes,
        List<HotPage> hotPages) {
    /**
     * A page that vCPUs have waited for.
     *
     * @param physical its guest-physical address
     * @param linear its linear address in the last fault; 0 for page tables and code
     * @param rip an address in or just behind the basic block that faulted last
     */
    public record HotPage(long physical, long faultsPerSecond, long linear, long rip) {}

    /** Copies the list. */
    public NodeActivity {
        hotPages = List.copyOf(hotPages);
    }
}
