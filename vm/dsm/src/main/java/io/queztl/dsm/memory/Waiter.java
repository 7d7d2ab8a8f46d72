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

    Access wanted = Access.ABSENT;

    /** The next one of the same page, or the next one to be woken. */
    @Nullable Waiter next;

    private @Nullable Thread thread;
    private volatile int state;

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
        for (long start = System.nanoTime(); state == WAITING; ) {
            if (polls && System.nanoTime() - start < POLL_NANOS) {
                Thread.yield();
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
