package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import io.queztl.dsm.protocol.Message;
import io.queztl.dsm.protocol.Protocol;
import io.queztl.dsm.transport.Frame;
import io.queztl.dsm.transport.FrameType;
import io.queztl.dsm.transport.Mesh;
import io.queztl.machine.cpu.Topology;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.Pins;
import io.queztl.machine.node.NodeActivity;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * One node's part of a VM's distributed memory: it runs the {@link Protocol} for the node's vCPUs
 * and devices. Every node maps all of RAM, but uses memory only for its own share, of which it is
 * the home, and for a limited number of {@link ForeignPages}.
 *
 * <p>A page leaves in three steps. The order waits while the page is pinned, or within the hold
 * time of the vCPU that fetched it. Then each active vCPU that has taken the page drops it between
 * two instructions. The last one sends it; no other vCPU is disturbed.
 *
 * <p>One lock guards all pages, and nothing blocks under it. Frames are queued under it, which
 * fixes their order; {@link #unlock} sends them and wakes the waiters.
 */
public final class SharedMemory implements Pins {
    /** A request for an untouched page gets all such pages of its 64 KiB. */
    private static final int CHUNK_PAGES = 16;

    private static final long MIN_FOREIGN_BYTES = 128 << 20;
    private static final long BACKLOG_NANOS = 200_000;

    private final GuestMemory memory;
    private final Mesh mesh;
    private final int self;
    private final int pagesPerNode;
    private final int cores = Runtime.getRuntime().availableProcessors();
    private final ReentrantLock lock = new ReentrantLock();
    private final Protocol<Page> protocol;
    private final ForeignPages foreign;
    private final FaultLog faults = new FaultLog();
    private final Thread holdTimer;
    private volatile boolean ended;

    // Guarded by lock. A page without an object is as at the start.
    private final @Nullable Page[] pages;
    private final BitSet filled = new BitSet();
    private final List<VcpuPages> vcpus = new ArrayList<>();

    /** Pages with an order that has not been passed to the vCPUs yet. */
    private final List<Page> claimed = new ArrayList<>();

    private boolean timerArmed;
    private long timerDue;
    private final ArrayDeque<Page> ownPages = new ArrayDeque<>();
    private long[] ownMessages = new long[CHUNK_PAGES];
    private int ownCount;
    private int unflushed;
    private @Nullable Waiter ready;
    private long pushes;

    /** Adds the memory to a mesh that has not started. */
    public SharedMemory(GuestMemory memory, Mesh mesh) {
        this.memory = memory;
        this.mesh = mesh;
        self = mesh.self();
        long bytes = memory.ramBytes();
        long share = new Topology(mesh.nodes(), mesh.nodes()).memoryStart(1, bytes);
        pagesPerNode = (int) (share >> Page.SHIFT);
        pages = new Page[Math.toIntExact(bytes >> Page.SHIFT)];
        protocol = new Protocol<>(self, new Transitions());
        foreign =
                new ForeignPages(
                        memory,
                        foreignLimit(share),
                        p -> append(p.home(), FrameType.EVICT, p, 0, 0),
                        p -> pages[p.number] = null);
        mesh.on(FrameType.PAGE, this::receive);
        mesh.on(FrameType.EVICT, (_, frame) -> recall(frame.number()));
        holdTimer = Thread.ofPlatform().daemon().name("queztl-page-holds").start(this::endHolds);
        mesh.onEnd(_ -> end());
    }

    /** Returns how much memory a node with this share of RAM uses at most for other shares. */
    public static long foreignLimit(long shareBytes) {
        return Math.max(MIN_FOREIGN_BYTES, shareBytes / 2);
    }

    /** Registers the next vCPU of this node. */
    public PageAccess attach(TlbOwner tlb) {
        lock();
        try {
            vcpus.add(new VcpuPages(this, tlb, vcpus.size()));
            return vcpus.getLast();
        } finally {
            unlock();
        }
    }

    /** Returns this node's counters, with the hottest pages of the last {@code nanos}. */
    public NodeActivity activity(long nanos) {
        lock();
        long pushed = pushes;
        long foreignBytes = foreign.bytes();
        int cpus = vcpus.size();
        unlock();
        return faults.report(mesh.name(), cpus, pushed, foreignBytes, nanos, memory);
    }

    FaultLog faults() {
        return faults;
    }

    // ---- the table

    int home(int number) {
        return Math.min(number / pagesPerNode, mesh.nodes() - 1);
    }

    /** Returns the object of a page without the lock; it may be stale, and then has no grants. */
    @Nullable Page peek(long offset) {
        return pages[(int) (offset >> Page.SHIFT)];
    }

    Page page(long offset) {
        long number = offset >> Page.SHIFT;
        if (number < 0 || number >= pages.length) {
            throw new IllegalStateException("page %d is outside RAM".formatted(number));
        }
        int n = (int) number;
        Page p = pages[n];
        if (p == null) {
            p = new Page(n, self, home(n), !filled.get(n));
            pages[n] = p;
        }
        return p;
    }

    /** Notes, before the VM starts, that a page of this node's share is not zero. */
    void markFilled(int number) {
        lock();
        filled.set(number);
        unlock();
    }

    /** Whether a page of this node's share may hold anything but zeros. */
    boolean isUsed(int number) {
        lock();
        Page p = pages[number];
        boolean used = p == null ? filled.get(number) : !p.isUntouched();
        unlock();
        return used;
    }

    // ---- users

    /** Returns a page, pinned, once this node has the access. */
    Page acquire(long offset, Access wanted, @Nullable Waiter reused) {
        Page p;
        Waiter waiter;
        boolean polls;
        lock();
        try {
            polls = vcpus.size() <= cores;
            p = page(offset);
            if (p.allows(wanted)) {
                p.touch();
                p.pins++;
                return p;
            }
            if (ended) {
                throw new IllegalStateException("the VM has ended");
            }
            waiter = reused == null ? new Waiter() : reused;
            waiter.begin(wanted);
            waiter.next = p.waiters;
            p.waiters = waiter;
            serveWaiters(p);
        } finally {
            unlock();
        }
        waiter.await(polls);
        return p;
    }

    /**
     * Devices always own their pages: an upgrade could wait behind a claim that their pin blocks.
     */
    @Override
    public void pin(long offset, long bytes) {
        for (long at = offset & -Page.BYTES; at < offset + bytes; at += Page.BYTES) {
            acquire(at, Access.OWNED, null);
        }
    }

    @Override
    public void unpin(long offset, long bytes) {
        lock();
        try {
            for (long at = offset & -Page.BYTES; at < offset + bytes; at += Page.BYTES) {
                page(at).pins--;
            }
        } finally {
            unlock();
        }
    }

    /** Waits while pages come faster than their homes take others back. */
    void awaitEvictions() {
        while (foreign.hasBacklog() && !ended) {
            LockSupport.parkNanos(BACKLOG_NANOS);
        }
    }

    /** Pins the page for the waiters that can have it now, and requests it for the others. */
    private void serveWaiters(Page p) {
        p.recalled &= p.access() != Access.OWNED;
        Access wanted = p.recalled ? Access.OWNED : Access.ABSENT;
        Waiter waiter = p.waiters;
        p.waiters = null;
        while (waiter != null) {
            Waiter next = waiter.next;
            if (p.allows(waiter.wanted)) {
                p.touch();
                p.pins++;
                waiter.next = ready;
                ready = waiter;
            } else {
                wanted = wanted.covers(waiter.wanted) ? wanted : waiter.wanted;
                waiter.next = p.waiters;
                p.waiters = waiter;
            }
            waiter = next;
        }
        if (!p.access().covers(wanted) && !p.isRequested()) {
            protocol.request(p, wanted);
        }
    }

    // ---- messages

    private void receive(int from, Frame frame) {
        long message = frame.word();
        Message kind = Message.kind(message);
        boolean data = Message.carriesData(message);
        lock();
        try {
            Page p = page((long) frame.number() << Page.SHIFT);
            if (frame.length() != (data ? Page.BYTES : 0) || data && p.access() != Access.ABSENT) {
                throw new IllegalStateException("it has sent %s with wrong data".formatted(kind));
            }
            boolean firstTouch = p.isUntouched();
            protocol.receive(p, from, message);
            if (data) {
                frame.copyTo(memory.ram(), p.offset());
            }
            if (firstTouch) {
                giveChunk(p, from);
            }
            serveWaiters(p);
            pushes += kind == Message.PUSH ? 1 : 0;
            if ((data || kind == Message.ZERO) && p.home() != self) {
                foreign.arrived(p);
            }
        } finally {
            unlock();
        }
    }

    private void giveChunk(Page requested, int node) {
        int first = requested.number & -CHUNK_PAGES;
        for (int n = first; n < Math.min(first + CHUNK_PAGES, pages.length); n++) {
            Page p = page((long) n << Page.SHIFT);
            if (p.isUntouched()) {
                protocol.give(p, node);
            }
        }
    }

    private void recall(int number) {
        lock();
        try {
            Page p = page((long) number << Page.SHIFT);
            p.recalled = p.home() == self;
            serveWaiters(p);
        } finally {
            unlock();
        }
    }

    private void append(int node, FrameType type, Page p, long message, int bytes) {
        mesh.append(node, type, p.number, message, memory.ram(), p.offset(), bytes);
        unflushed |= 1 << node;
    }

    private final class Transitions implements Protocol.Effects<Page> {
        @Override
        public void send(int node, Page p, long message) {
            if (node != self) {
                append(
                        node,
                        FrameType.PAGE,
                        p,
                        message,
                        Message.carriesData(message) ? Page.BYTES : 0);
                return;
            }
            if (ownCount == ownMessages.length) {
                ownMessages = Arrays.copyOf(ownMessages, 2 * ownCount);
            }
            ownMessages[ownCount++] = message;
            ownPages.add(p);
        }

        @Override
        public void revoke(Page p, Access remaining) {
            p.remaining = remaining;
            claimed.add(p);
        }
    }

    // ---- revocation

    /** Begins the revocations that are due; returns whether there was one. */
    private boolean revokeClaimed() {
        boolean begun = false;
        long now = System.nanoTime();
        for (int i = claimed.size() - 1; i >= 0; i--) {
            Page p = claimed.get(i);
            if (p.pins > 0) {
                continue;
            }
            if (p.fetcher instanceof VcpuPages vcpu && vcpu.keepsPages() && now - p.heldUntil < 0) {
                armTimer(p.heldUntil);
            } else {
                claimed.remove(i);
                beginRevocation(p);
                begun = true;
            }
        }
        return begun;
    }

    private void beginRevocation(Page p) {
        boolean writesOnly = p.remaining == Access.SHARED;
        long grants = p.grants;
        p.grants = writesOnly ? grants & 0xffff_ffffL : 0;
        for (int i = 0; i < vcpus.size(); i++) {
            p.undropped += vcpus.get(i).revoke(p, grants, writesOnly) ? 1 : 0;
        }
        if (!writesOnly) {
            p.linear = PageAccess.NO_ADDRESS;
        }
        if (p.undropped == 0) {
            revoked(p);
        }
    }

    /** Sends a page that no local user can access any more. */
    void revoked(Page p) {
        boolean leaves = p.remaining == Access.ABSENT;
        if (leaves) {
            // Drops its translated code, which is run without a look at the page.
            memory.written(memory.address(p.offset()), Page.BYTES);
        }
        protocol.revoked(p);
        serveWaiters(p);
        if (leaves) {
            foreign.left(p);
        }
    }

    private void armTimer(long due) {
        if (!timerArmed || due - timerDue < 0) {
            timerArmed = true;
            timerDue = due;
            LockSupport.unpark(holdTimer);
        }
    }

    private void endHolds() {
        while (!ended) {
            lock();
            long nanos = timerDue - System.nanoTime();
            timerArmed &= nanos > 0;
            boolean armed = timerArmed;
            unlock();
            if (armed) {
                LockSupport.parkNanos(nanos);
            } else {
                LockSupport.park();
            }
        }
    }

    // ---- the lock

    void lock() {
        lock.lock();
    }

    /** Completes what the holder of the lock has begun, and releases it. */
    void unlock() {
        int nodes;
        Waiter waiter;
        try {
            do {
                deliverOwnMessages();
            } while (!claimed.isEmpty() && !ended && revokeClaimed());
        } finally {
            nodes = unflushed;
            unflushed = 0;
            waiter = ready;
            ready = null;
            lock.unlock();
        }
        for (; nodes != 0; nodes &= nodes - 1) {
            mesh.flush(Integer.numberOfTrailingZeros(nodes));
        }
        wakeAll(waiter, true);
    }

    private void deliverOwnMessages() {
        for (int i = 0; !ownPages.isEmpty(); i++) {
            Page p = ownPages.remove();
            protocol.receive(p, self, ownMessages[i]);
            serveWaiters(p);
        }
        ownCount = 0;
    }

    private static void wakeAll(@Nullable Waiter first, boolean ready) {
        for (Waiter waiter = first; waiter != null; ) {
            Waiter next = waiter.next;
            waiter.wake(ready);
            waiter = next;
        }
    }

    private void end() {
        lock.lock();
        try {
            ended = true;
            for (Page p : pages) {
                if (p != null) {
                    wakeAll(p.waiters, false);
                    p.waiters = null;
                }
            }
        } finally {
            lock.unlock();
        }
        LockSupport.unpark(holdTimer);
    }
}
