package io.queztl.devices.virtio;

import io.queztl.linux.EventCounter;
import io.queztl.linux.LinuxException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A thread that serves queues of one device. {@link #kick} only sets a bit and wakes it, so a
 * notifying vCPU never blocks; kicks of a queue that has not been served yet are coalesced. The
 * thread starts on the first kick. Once its {@link #doorbell} has been requested, the thread waits
 * on that.
 */
final class QueueWorker {
    /** The most queues a device can have. */
    static final int MAX_QUEUES = 64;

    private static final long JOIN_MILLIS = 2_000;

    /** What a kick adds to the doorbell, so that it is not taken for the guest's 1. */
    private static final long WAKE = 1L << 40;

    private final String name;
    private final IntConsumer service;
    private final AtomicLong kicked = new AtomicLong();
    private volatile @Nullable Thread thread;
    private volatile boolean closed;
    private volatile @Nullable EventCounter doorbell;

    /** The queues that the doorbell is rung for, a bit each. */
    private final AtomicLong rung = new AtomicLong();

    /**
     * @param service called on the thread with the number of a queue; it must not throw
     */
    QueueWorker(String name, IntConsumer service) {
        this.name = name;
        this.service = service;
    }

    /** Schedules the queue to be served soon. Any thread may call. */
    void kick(int queue) {
        long bit = 1L << queue;
        if (kicked.getAndUpdate(bits -> bits | bit) == 0 && !closed) {
            Thread t = thread;
            wake(t == null ? start() : t);
        }
    }

    private void wake(Thread t) {
        EventCounter counter = doorbell;
        if (counter == null) {
            LockSupport.unpark(t);
        } else {
            counter.add(WAKE);
        }
    }

    /**
     * A counter by which a queue is served, too, whenever 1 is added; null if there can be none.
     */
    synchronized @Nullable EventCounter doorbell(int queue) {
        if (closed) {
            return null;
        }
        rung.getAndUpdate(bits -> bits | 1L << queue);
        if (doorbell == null) {
            try {
                EventCounter counter = new EventCounter();
                doorbell = counter;
                counter.add(WAKE); // for kicks from before
            } catch (LinuxException e) {
                return null; // no descriptor is left: kicks do as well
            }
            LockSupport.unpark(start());
        }
        return doorbell;
    }

    /** Waits for something to do; returns the queues that the guest may have rung for. */
    private long await() {
        EventCounter counter = doorbell;
        if (counter == null) {
            LockSupport.park(this);
            return 0;
        }
        return counter.take() % WAKE == 0 ? 0 : rung.get();
    }

    /** True for its own thread. */
    boolean isThread(Thread t) {
        return thread == t;
    }

    private synchronized Thread start() {
        Thread t = thread;
        if (t == null) {
            t = Thread.ofPlatform().daemon().name("queztl-" + name).unstarted(this::loop);
            // Before it runs, for it asks which worker it is.
            thread = t;
            t.start();
        }
        return t;
    }

    private void loop() {
        while (!closed) {
            // Each kick adds to a doorbell, so a look at that never waits in vain, and no number
            // of kicks keeps the guest's from being seen.
            long queues = doorbell != null || kicked.get() == 0 ? await() : 0;
            queues |= kicked.getAndSet(0);
            while (queues != 0 && !closed) {
                int queue = Long.numberOfTrailingZeros(queues);
                queues &= queues - 1;
                service.accept(queue);
            }
        }
        EventCounter counter = doorbell;
        if (counter != null) {
            counter.close();
        }
    }

    /** Ends the thread and waits a little for it, unless called on it. */
    void close() {
        synchronized (this) {
            closed = true;
        }
        Thread t = thread;
        if (t == null || t == Thread.currentThread()) {
            return;
        }
        wake(t);
        try {
            t.join(JOIN_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
