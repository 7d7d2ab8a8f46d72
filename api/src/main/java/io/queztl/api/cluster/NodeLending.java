package io.queztl.api.cluster;

import java.io.IOException;
import java.util.List;

/** A member's service for VMs with {@code --nodes}, whose runners call their own node's. */
public interface NodeLending {
    /** A process that waits to become a node of a VM, and ends with that VM. */
    record Loan(String node, String host, int port) {}

    /**
     * What such a process reads from its standard input; it prints its port.
     *
     * @param key the encoded identity of all ends of the VM's TLS connections
     */
    record Terms(NodeAddress node, String key) {}

    /**
     * Chooses other members, and has each start a process.
     *
     * @param memoryBytes the most that each process needs for the guest
     */
    List<Loan> borrow(int count, long memoryBytes, String key)
            throws IOException, InterruptedException;

    /** Starts one such process on this member. */
    Loan lend(String key) throws IOException;
}
