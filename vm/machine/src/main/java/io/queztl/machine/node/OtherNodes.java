package io.queztl.machine.node;

import java.util.function.LongConsumer;

/** What the accelerator on one node of a distributed VM needs of the other nodes. */
public interface OtherNodes {
    /** Returns the number of this node; node 0 has the devices. */
    int self();

    /** Registers the next vCPU of this node, and returns its way to the VM's memory. */
    PageAccess attach(TlbOwner vcpu);

    /**
     * Sends a message to the local APICs of a node. It does not block, and messages to one node
     * arrive in order.
     */
    void interrupt(int node, long message);

    /** Sets the receiver of such messages, which must not block. */
    void onInterrupt(LongConsumer receiver);
}
