package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A thread that waits for a page. It gets the page pinned, so that it cannot miss it. */
final class Waiter {
    private static final int WAITING = 0, READY = 1, FAILED = 2;

    /**
     * Waking a thread takes as long as the exchange over loopback, so it yields for a while first.
     */
    private static final long POLL_NANOS = 100_000;

    /** A longer yield has given another program a time slice, which a wake-up would have ended. */
    private static final long SLOW_YIELD_NANOS = 700_000;

    private static final int WAITS_WITHOUT_POLLING = 64;

    Access wanted = Access.ABSENT;

    /** The next one of the same page, or the next one to be woken. */
    @Nullable Waiter next;

    private @Nullable Thread thread;
    private volatile int state;
    private int unpolledWaits;

    /** Prepares a wait of the calling thread. */
    void begin(Access access) {
        wanted = access;
        thread = Thread.currentThread();
        state = WAITING;
    }

    void wake(boolean ready) {
        Thread waiting = thread;
        state = ready ? READY : FAILED;
        LockSupport.unpark(waiting);
    }

    /**
     * Returns when the page is pinned. An interrupt is kept for the caller.
     *
     * @param polls whether the host has a core for the thread meanwhile
     */
    void await(boolean polls) {
        boolean interrupted = false;
        unpolledWaits = Math.max(0, unpolledWaits - 1);
        for (long start = System.nanoTime(); state == WAITING; ) {
            if (polls && unpolledWaits == 0 && System.nanoTime() - start < POLL_NANOS) {
                Thread.yield();
                if (System.nanoTime() - start > SLOW_YIELD_NANOS) {
                    unpolledWaits = WAITS_WITHOUT_POLLING;
                }
            } else {
                LockSupport.park(this);
                interrupted |= Thread.interrupted();
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        if (state == FAILED) {
            throw new IllegalStateException("the VM has ended");
        }
    }
}
