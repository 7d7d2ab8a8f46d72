package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EINTR;
import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.virtio.fs.FuseLayout.OUT_HEADER;

import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.RetryTimer;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.MalformedRingException;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.devices.virtio.VirtqueueState;
import io.queztl.devices.virtio.fs.FuseServer.Served;
import io.queztl.devices.virtio.fs.VirtioFsState.Held;
import io.queztl.devices.virtio.fs.VirtioFsState.Unlock;
import io.queztl.devices.virtio.fs.VirtioFsState.Waiter;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A folder of the host for the guest: the file system device (VirtIO 1.2, section 5.11), without a
 * DAX window. One worker serves all queues with a {@link FuseServer}.
 *
 * <p>A guest waits for most requests one by one, and waking the worker and then the vCPU costs more
 * than the request. So on a local file system the notifying vCPU serves short requests itself. When
 * they wait for the host's disk, the worker takes over for a while. Each vCPU has its own request
 * queue, so that it also gets the reply's interrupt (since Linux 6.10).
 */
public final class VirtioFs extends VirtioDevice implements Snapshottable<VirtioFsState> {
    /** VirtIO device type. */
    public static final int DEVICE_ID = 26;

    /** PCI class: other mass storage controller. */
    public static final int PCI_CLASS = 0x01_8000;

    /**
     * The {@code ioctl} by which a patched kernel announces a shared mapping of a file. The result
     * 1 asks it to drop the file's pages. The argument has the mapping's VM_WRITE, the physical
     * address of the {@code xa_flags} of the file's pages, and above {@link #MAPPED_ADDRESS_BITS}
     * the distance from there to its tree of pending writes, or 0.
     */
    public static final int MAPPED = 'Q' << 8 | 0xf1;

    /** See {@link #MAPPED}. */
    public static final int MAPPED_ADDRESS_BITS = 48;

    /** The {@code ioctl} that precedes an append which Linux may split, with its length. */
    public static final int APPENDING = MAPPED + 1;

    /**
     * The {@code ioctl} that follows such an append if it was cut short, and corrects its result.
     */
    public static final int APPENDED = MAPPED + 2;

    /** The bit that a patched kernel sets in the number of each request after INIT. */
    public static final long PATCHED = 1L << 62;

    static final int QUEUE_SIZE = 1024;

    /** The first queue of the requests that have a reply; queue 0 is for the others. */
    private static final int REQUESTS = 1;

    private static final int MOST_REQUEST_QUEUES = 8;

    /** How long a vCPU waits for the request of another; waking the worker takes longer. */
    private static final long SPIN_NANOS = 100_000;

    private static final int TAG_BYTES = 36;

    /** The most data that a vCPU moves for a request: Linux's read-ahead, with headers. */
    private static final int NOW_BYTES = 132 << 10;

    /** How long a vCPU serves after one notification. */
    private static final long NOW_NANOS = 2_000_000;

    /** Above this mean time, requests wait for the host's disk, and not for a pause of the JVM. */
    private static final long SLOW_NANOS = 1_000_000;

    /** About how many requests that mean covers. */
    private static final int MEAN_OF = 32;

    /** How long the worker serves after slow requests. */
    private static final long WORKER_NANOS = 100_000_000;

    private final Share share;
    private final String tag;
    private final FuseServer server;
    private final DescriptorChain chain;
    private final ScatterList list;
    private final RetryTimer retry;
    private final WithheldReplies withheld;
    private final ChangePoller poller;
    private final int requestQueues;

    /** A bit for each queue whose waiters are to be tried again. */
    private final AtomicInteger retryDue = new AtomicInteger();

    private volatile boolean busy;

    /** Guards the server. A vCPU only tries it, after the queue's lock. */
    private final ReentrantLock serving = new ReentrantLock();

    private Served lastServed = Served.NOT_YET; // guarded by serving
    private long meanNanos; // guarded by serving
    private final boolean local;
    private volatile long slowUntil = System.nanoTime();

    /**
     * @param name for threads and messages
     * @param share closed with this device
     * @param tag what the guest mounts, at most 36 ASCII characters
     * @param cpus the number of the guest's vCPUs
     * @param gate is passed by all input to this guest
     */
    public VirtioFs(
            String name, GuestMemory memory, Share share, String tag, int cpus, InputGate gate) {
        super(name, DEVICE_ID, memory, TAG_BYTES + 4, 1, queueSizes(cpus));
        requestQueues = Math.min(cpus, MOST_REQUEST_QUEUES);
        this.share = share;
        this.tag = tag;
        local = share.isLocal();
        server = new FuseServer(share, memory, gate, this::wakeAgent);
        chain = new DescriptorChain(memory);
        list = new ScatterList(memory.ram());
        retry = new RetryTimer(name, this::wakeWaiters);
        poller = new ChangePoller(name, server, this::tick);
        withheld = new WithheldReplies(gate);
        gate.onRefreshed(() -> {
            if (!withheld.isEmpty() || !server.unlocks.isEmpty()) {
                kickRequests();
            }
        });
        byte[] ascii = tag.getBytes(StandardCharsets.US_ASCII);
        for (int i = 0; i < ascii.length; i++) {
            setConfig(i, 1, ascii[i]);
        }
        setConfig(TAG_BYTES, 4, requestQueues);
    }

    private static int[] queueSizes(int cpus) {
        int[] sizes = new int[REQUESTS + Math.min(cpus, MOST_REQUEST_QUEUES)];
        Arrays.fill(sizes, QUEUE_SIZE);
        return sizes;
    }

    /** What the guest mounts. */
    public String tag() {
        return tag;
    }

    /**
     * Returns a watch of the host's changes; a device can have one at a time.
     *
     * @throws io.queztl.linux.LinuxException if the user has too many inotify instances
     */
    public HostChanges hostChanges() {
        poller.start();
        return new HostChanges(server, serving);
    }

    private void tick() {
        wakeAgent();
        if (serving.tryLock()) {
            try {
                server.session.locator.releaseDeleted();
            } catch (LinuxException e) {
                Log.debug(VirtioFs.class, "the search for deleted files", e);
            } finally {
                serving.unlock();
            }
        }
    }

    @Override
    protected long deviceFeatures() {
        return 0;
    }

    @Override
    protected boolean hasOneWorker(int queue) {
        return !local;
    }

    @Override
    protected boolean quick(int queue) {
        return local && System.nanoTime() - slowUntil >= 0;
    }

    @Override
    protected boolean processNow(int queue, Virtqueue ring) {
        for (long start = System.nanoTime(); !serving.tryLock(); Thread.onSpinWait()) {
            if (System.nanoTime() - start > SPIN_NANOS) {
                return false;
            }
        }
        try {
            return !share.filling() && server.locks.waiters.isEmpty() && serveShort(queue, ring);
        } finally {
            serving.unlock();
        }
    }

    /** Serves requests until one needs the worker; true if none does. */
    private boolean serveShort(int queue, Virtqueue ring) {
        long start = System.nanoTime();
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                long begun = System.nanoTime();
                Served result =
                        chain.readable() + chain.writable() > NOW_BYTES
                                ? Served.NOT_YET
                                : server.serveShort(queue - REQUESTS, chain, list);
                if (result == Served.NOT_YET) {
                    ring.unpop(chain);
                    return false;
                }
                long now = System.nanoTime();
                deliver(queue, ring, result);
                meanNanos += (now - begun - meanNanos) / MEAN_OF;
                if (meanNanos > SLOW_NANOS) {
                    meanNanos = SLOW_NANOS / 2;
                    slowUntil = now + WORKER_NANOS;
                    return false;
                }
                if (now - start > NOW_NANOS && ring.waiting()) {
                    return false;
                }
            }
        } while (ring.enableNotifications());
        return true;
    }

    @Override
    protected void process(int queue, Virtqueue ring) {
        serving.lock();
        try {
            serveAll(queue, ring);
        } finally {
            serving.unlock();
        }
    }

    private void serveAll(int queue, Virtqueue ring) {
        if (ring.waiting() && !share.mayServe()) {
            retry.schedule();
            return;
        }
        do {
            ring.disableNotifications();
            resume(queue, ring);
            // FORGETs must get their turn, however busy the other queue is.
            for (int served = 0; ring.pop(chain); served++) {
                deliver(queue, ring, serve(queue));
                resume(queue, ring);
                if (served == QUEUE_SIZE) {
                    kick(queue);
                    return;
                }
            }
        } while (ring.enableNotifications());
    }

    private Served serve(int queue) {
        busy = true;
        try {
            unlocked(
                    queue,
                    () -> {
                        lastServed = server.serve(queue - REQUESTS, chain, list);
                        return 0;
                    });
            return lastServed;
        } catch (IOException e) {
            throw new IllegalStateException(e); // the server throws none
        } finally {
            busy = false;
        }
    }

    /** Gives the chain of a request back, unless it has to wait. */
    private void deliver(int queue, Virtqueue ring, Served result) {
        if (result == Served.AWAITS_LOCK || result == Served.AWAITS_CHANGE) {
            if (queue < REQUESTS) {
                throw new MalformedRingException("a blocking request in the wrong queue");
            }
            if (result == Served.AWAITS_CHANGE) {
                poller.start();
                endAgentsWait(queue, ring); // A round may have been requested meanwhile.
            } else {
                retry.schedule();
            }
            return;
        }
        if (result != Served.URGENT) {
            passGate();
            server.gatePassed();
        }
        if (result == Served.NEWS && withheld.withhold(queue - REQUESTS, chain)) {
            retry.schedule();
        } else {
            ring.push(chain, chain.written());
            completeAtOnce(queue, ring);
        }
    }

    /** Gives back the chains of a queue that have waited long enough. */
    private void resume(int queue, Virtqueue ring) {
        endAgentsWait(queue, ring);
        if (!withheld.isEmpty()) {
            if (withheld.release(queue - REQUESTS, ring, chain)) {
                completeAtOnce(queue, ring);
            }
            retry.schedule();
        }
        if (!server.unlocks.isEmpty()) {
            while (server.unlocks.takeDue(queue - REQUESTS) instanceof Unlock unlock) {
                deliver(queue, ring, server.resume(unlock, chain, list));
            }
            retry.schedule();
        }
        retryWaiters(queue, ring);
    }

    private void wakeAgent() {
        if (server.refresh.waiter() instanceof Held waiter) {
            kick(REQUESTS + waiter.queue());
        }
    }

    private void endAgentsWait(int queue, Virtqueue ring) {
        if (server.refresh.takeDue(queue - REQUESTS, memory) instanceof Held waiter) {
            writeReply(waiter.chain(), waiter.unique(), ENOENT);
            ring.push(chain, chain.written());
            completeAtOnce(queue, ring);
        }
    }

    private void writeReply(HeldChain held, long unique, int errno) {
        held.resume(chain, OUT_HEADER);
        server.reply.begin(unique);
        server.reply.error(errno);
        server.reply.writeTo(chain);
    }

    private void wakeWaiters() {
        retryDue.set(-1);
        kickRequests();
    }

    private void kickRequests() {
        for (int i = 0; i < requestQueues; i++) {
            kick(REQUESTS + i);
        }
    }

    /** Replies to the waiters that can have their lock now, or have received a signal. */
    private void retryWaiters(int queue, Virtqueue ring) {
        FuseLocks locks = server.locks;
        if (locks.waiters.isEmpty()) {
            return;
        }
        if (locks.released) {
            locks.released = false;
            wakeWaiters();
        }
        int bit = 1 << queue;
        if ((retryDue.getAndUpdate(due -> due & ~bit) & bit) != 0) {
            for (Iterator<Waiter> all = locks.waiters.iterator(); all.hasNext(); ) {
                Waiter waiter = all.next();
                if (waiter.queue() != queue - REQUESTS) {
                    continue;
                }
                int errno =
                        PendingSignal.isNoted(memory, waiter.chain())
                                ? EINTR
                                : FuseLocks.retry(server.session, waiter);
                if (errno != FuseLocks.STILL_WAITING) {
                    all.remove();
                    writeReply(waiter.chain(), waiter.unique(), errno);
                    deliver(queue, ring, Served.NEWS);
                }
            }
        }
        retry.schedule();
    }

    @Override
    protected void queueReset(int queue) {
        server.locks.waiters.removeIf(waiter -> waiter.queue() == queue - REQUESTS);
        withheld.drop(queue - REQUESTS);
        server.unlocks.drop(queue - REQUESTS);
        if (server.refresh.waiter() instanceof Held waiter && waiter.queue() == queue - REQUESTS) {
            server.refresh.setWaiter(null);
        }
    }

    @Override
    protected void deviceReset() {
        server.locks.waiters.clear();
        server.refresh.setWaiter(null);
        withheld.restore(List.of());
        server.unlocks.restore(List.of());
        server.reset();
    }

    /** A copy of its state. */
    @Override
    public VirtioFsState state() {
        return atRest(() -> {
            serving.lock();
            try {
                server.session.appends.flush();
                return SessionSnapshot.state(
                        server.session,
                        commonState(),
                        share.filling() || !server.mounted,
                        List.copyOf(server.locks.waiters),
                        server.refresh.waiter(),
                        withheld.state(),
                        server.unlocks.state());
            } finally {
                serving.unlock();
            }
        });
    }

    /**
     * Whether the host is certain to have all that the guest has written, also through mappings.
     */
    public boolean isWrittenBack() {
        if (!serving.tryLock()) {
            return false;
        }
        try {
            return server.session.handles.all().stream().allMatch(handle -> handle.access == 0);
        } finally {
            serving.unlock();
        }
    }

    /**
     * Why its {@link #state} would lack data that the guest has; null if it would not.
     *
     * @param paused whether the guest is paused; otherwise a busy device reports no obstacle
     */
    public @Nullable String migrationObstacle(boolean paused) {
        if (paused) {
            serving.lock(); // The host's changes are collected during a pause, too.
        } else if (!serving.tryLock()) {
            return null;
        }
        try {
            return SessionSnapshot.obstacle(server.session);
        } finally {
            serving.unlock();
        }
    }

    /** Replaces its state; see {@link SessionSnapshot} for what becomes of files and locks. */
    @Override
    public void restore(VirtioFsState state) {
        if (state.waiting().size() > FuseLocks.MAX_WAITERS
                || !state.waiting().stream().allMatch(this::isValid)) {
            throw new IllegalArgumentException("the saved lock requests are invalid");
        }
        List<Held> replies = Objects.requireNonNullElse(state.withheld(), List.of());
        List<Unlock> unlocks = Objects.requireNonNullElse(state.unlocks(), List.of());
        if (replies.size() > WithheldReplies.MOST
                || unlocks.size() > DeferredUnlocks.MOST
                || !unlocks.stream().allMatch(this::isValid)
                || !replies.stream().allMatch(held -> isRequestQueue(held.queue()))
                || state.agent() instanceof Held agent && !isRequestQueue(agent.queue())) {
            throw new IllegalArgumentException("the saved pending requests are invalid");
        }
        atRest(() -> {
            restoreCommon(withAllQueues(state.common()));
            deviceReset();
            share.restoreFilling(state.filling());
            server.mounted = !state.filling();
            try {
                SessionSnapshot.restore(server.session, state);
            } catch (ShareException e) {
                throw new IllegalArgumentException(
                        "a shared folder's saved files are inconsistent", e);
            }
            server.locks.waiters.addAll(state.waiting());
            server.refresh.setWaiter(state.agent());
            withheld.restore(replies);
            server.unlocks.restore(unlocks);
            if (state.agent() != null) {
                poller.start();
            }
            return true;
        });
    }

    private boolean isValid(Waiter waiter) {
        return FuseLocks.isValid(waiter.lock()) && isRequestQueue(waiter.queue());
    }

    private boolean isValid(Unlock unlock) {
        return DeferredUnlocks.isValid(unlock) && isRequestQueue(unlock.queue());
    }

    private boolean isRequestQueue(int index) {
        return index >= 0 && index < requestQueues;
    }

    /** The device of an earlier version had one request queue; its driver ignores the others. */
    private VirtioDeviceState withAllQueues(VirtioDeviceState saved) {
        List<VirtqueueState> queues = new ArrayList<>(saved.queues());
        if (queues.size() == REQUESTS + 1) {
            queues.addAll(
                    Collections.nCopies(requestQueues - 1, VirtqueueState.initial(QUEUE_SIZE)));
        }
        return new VirtioDeviceState(
                saved.status(), saved.driverFeatures(), saved.configGeneration(), queues);
    }

    @Override
    public void close() {
        super.close();
        retry.close();
        poller.close();
        server.watch.close();
        // A request that hangs on the host keeps its files, so that close does not block forever.
        if (!busy) {
            server.reset();
            share.close();
        }
    }
}
