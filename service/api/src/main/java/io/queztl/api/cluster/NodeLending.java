package io.queztl.api.cluster;

import io.queztl.base.Secret;
import java.io.IOException;
import java.util.List;

/** A member's service for VMs with {@code --nodes}, whose runners call their own node's. */
public interface NodeLending {
    /**
     * The socket in the runtime folder on which a daemon offers runners this service, and no other.
     */
    String SOCKET = ".nodes";

    /** A process that waits to become a node of a VM, and ends with that VM. */
    record Loan(String node, String host, int port) {}

    /**
     * What such a process reads from its standard input; it prints its port.
     *
     * @param key the encoded identity of all ends of the VM's TLS connections
     */
    record Terms(NodeAddress node, Secret key) {}

    /**
     * What each such process runs of a VM.
     *
     * @param vm the VM's name
     * @param memoryBytes the most that the process needs for the guest
     */
    record Share(String vm, int cpus, long memoryBytes) {}

    /** Chooses other members, and has each start a process. */
    List<Loan> borrow(int count, Share share, Secret key) throws IOException, InterruptedException;

    /** Starts one such process on this member. */
    Loan lend(Share share, Secret key) throws IOException;
}
