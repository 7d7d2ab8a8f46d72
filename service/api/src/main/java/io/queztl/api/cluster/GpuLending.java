package io.queztl.api.cluster;

import io.queztl.base.Secret;
import java.io.IOException;
import java.util.List;

/** A member's service for VMs with {@code --gpu=cluster}, whose runners call their own node's. */
public interface GpuLending {
    /**
     * The socket in the runtime folder on which a daemon offers runners this service, and no other.
     */
    String SOCKET = ".gpu";

    /**
     * A process that serves one session of the simulator, and ends with it.
     *
     * @param key the encoded identity of both ends of its TLS connection
     */
    record Loan(String host, int port, Secret key) {}

    /** What such a process reads from its standard input; it prints its port. */
    record Terms(NodeAddress node, Secret key, long memoryBytes) {}

    /** Returns the names of the other members, in order. */
    List<String> lenders();

    /** Has a member start a process with that much device memory. */
    Loan borrow(String node, long memoryBytes) throws IOException;
}
