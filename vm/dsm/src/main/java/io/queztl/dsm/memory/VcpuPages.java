package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The pages of one vCPU: what it may access, and what it has yet to drop. */
final class VcpuPages implements PageAccess {
    /** How long a fetched page stays with an active vCPU, so that it gets some work done. */
    private static final long HOLD_NANOS = 50_000;

    /** A suspended vCPU with more drops than this flushes its whole TLB. */
    private static final int MAX_DROPS = 64;

    private static final int MAX_DOUBLINGS = 10;

    private static final class Drop {
        @Nullable Page page;
        long linear;
        boolean writesOnly;
        boolean awaited;
    }

    private final SharedMemory memory;
    private final TlbOwner tlb;
    private final long readBit;
    private final Waiter waiter = new Waiter();

    // Guarded by the node's lock.
    private final List<Drop> drops = new ArrayList<>();
    private int dropCount;
    private boolean dropsAll;
    private boolean active;
    private int attempt;

    /** The page that {@link #await} has pinned; only the vCPU's thread uses it. */
    private @Nullable Page reserved;

    VcpuPages(SharedMemory memory, TlbOwner tlb, int slot) {
        this.memory = memory;
        this.tlb = tlb;
        readBit = 1L << slot % Integer.SIZE;
    }

    private long bit(boolean write) {
        return write ? readBit << Integer.SIZE : readBit;
    }

    @Override
    public boolean take(long page, boolean write, long linear) {
        Page p = memory.peek(page);
        if (p != null && reserved == null) {
            // The address is read on both sides of the grant, so that a revocation knows it too.
            long known = p.linear;
            if ((p.grants & bit(write)) != 0
                    && (linear == NO_ADDRESS
                            || (known == linear || known == ANY_ADDRESS) && p.linear == known)) {
                return true;
            }
        }
        return takeSlow(page, write, linear);
    }

    private boolean takeSlow(long page, boolean write, long linear) {
        memory.lock();
        try {
            Page p = memory.page(page);
            boolean allowed = p.allows(Access.to(write));
            if (allowed) {
                p.touch();
                if (linear != NO_ADDRESS && p.linear != linear) {
                    p.linear = p.linear == NO_ADDRESS ? linear : ANY_ADDRESS;
                }
                p.grants = p.grants | readBit | bit(write);
            }
            if (p == reserved) {
                p.fetcher = this;
                p.heldUntil = System.nanoTime() + (HOLD_NANOS << Math.min(attempt, MAX_DOUBLINGS));
            }
            endReservation();
            return allowed;
        } finally {
            memory.unlock();
        }
    }

    private void endReservation() {
        Page p = reserved;
        if (p != null) {
            reserved = null;
            p.pins--;
        }
    }

    @Override
    public void await(long page, boolean write, long linear, long rip) {
        long start = System.nanoTime();
        memory.awaitEvictions();
        reserved = memory.acquire(page, Access.to(write), waiter);
        memory.faults().add(page, write, linear, rip, start);
    }

    @Override
    public void insist(int attempts) {
        if (attempts != attempt) {
            memory.lock();
            attempt = attempts;
            memory.unlock();
        }
    }

    /** Whether the pages that it has fetched stay for their whole hold time. */
    boolean keepsPages() {
        return active || attempt > 1;
    }

    /**
     * Queues the drop of a page, if the vCPU may have it.
     *
     * @param grants those of the page that are being revoked
     * @return true if the vCPU is active, so that the page must wait for it
     */
    boolean revoke(Page p, long grants, boolean writesOnly) {
        if ((grants & bit(writesOnly)) == 0) {
            return false;
        }
        if (!active && (dropsAll || dropCount >= MAX_DROPS)) {
            dropsAll = true;
            return false;
        }
        if (dropCount == drops.size()) {
            drops.add(new Drop());
        }
        Drop drop = drops.get(dropCount++);
        drop.page = p;
        drop.linear = p.linear;
        drop.writesOnly = writesOnly;
        drop.awaited = active;
        if (active) {
            tlb.attend();
        }
        return active;
    }

    @Override
    public void poll() {
        update(true);
    }

    @Override
    public void resume() {
        update(true);
    }

    @Override
    public void suspend() {
        update(false);
    }

    private void update(boolean continues) {
        memory.lock();
        try {
            if (active || continues) {
                carryOutDrops();
            }
            active = continues;
            if (!continues) {
                endReservation();
            }
        } finally {
            memory.unlock();
        }
    }

    private void carryOutDrops() {
        if (dropsAll) {
            tlb.dropAll();
        }
        for (int i = 0; i < dropCount; i++) {
            Drop drop = drops.get(i);
            Page p = Objects.requireNonNull(drop.page);
            if (!dropsAll && drop.linear != NO_ADDRESS) {
                tlb.drop(p.offset(), drop.linear, drop.writesOnly);
            }
            if (drop.awaited && --p.undropped == 0) {
                memory.revoked(p);
            }
        }
        dropCount = 0;
        dropsAll = false;
    }
}
