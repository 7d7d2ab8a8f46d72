package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import io.queztl.dsm.protocol.PageState;
import io.queztl.machine.node.PageAccess;
import org.jspecify.annotations.Nullable;

/** A page's state in the protocol, and its users on this node. Guarded by the node's lock. */
final class Page extends PageState {
    static final int SHIFT = 12;
    static final int BYTES = 1 << SHIFT;

    final int number;

    /**
     * The vCPUs that may access it without asking: readers in the low half, writers in the high
     * one. Above 32 vCPUs, several share a bit. Read without the lock.
     */
    volatile long grants;

    /** The linear address of their TLB entries for it, as in {@link PageAccess}. */
    volatile long linear = PageAccess.NO_ADDRESS;

    /** Devices that access it, and waiters that have not woken up yet. */
    int pins;

    @Nullable Waiter waiters;

    /** The vCPU that has fetched it, which keeps it until a time of the host's clock. */
    @Nullable VcpuPages fetcher;

    long heldUntil;

    /** What remains of the access once the home's order is carried out. */
    Access remaining = Access.ABSENT;

    /**
     * The active vCPUs that have yet to drop it; no user gets more than {@link #remaining} then.
     */
    int undropped;

    /** Another node is its home, and it takes memory here; see {@link ForeignPages}. */
    boolean resident;

    boolean evicted;

    /** This node is its home, and another one has asked it to take the page back. */
    boolean recalled;

    Page(int number, int self, int home, boolean zero) {
        super(self, home, zero);
        this.number = number;
    }

    long offset() {
        return (long) number << SHIFT;
    }

    /** Whether a local user can get this access now. */
    boolean allows(Access wanted) {
        return (undropped > 0 ? remaining : access()).covers(wanted);
    }

    /** Whether this node neither has nor expects it. */
    boolean isGone() {
        return access() == Access.ABSENT && !isRequested() && waiters == null;
    }
}
