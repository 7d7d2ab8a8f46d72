package io.queztl.runner.agent;

import io.queztl.machine.time.Clock;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

/**
 * Has the agent freeze the cgroup of a container ({@code docs/inside/time.md}). The guest's kernel
 * and clocks run on meanwhile. Any thread may call, and none waits for the guest without a limit.
 */
public final class ContainerFreezer {
    // The states of a frame FREEZE.
    private static final int THAWED = 0;
    private static final int FROZEN = 1;
    private static final int SUSPENDED = 2;

    private static final long FREEZE_MILLIS = 2_000;
    private static final long SUSPEND_MILLIS = 10_000;

    private final AgentLink link;

    // guarded by this
    private boolean suspended;
    private LongSupplier current = () -> 0;
    private long earlierNanos;

    ContainerFreezer(AgentLink link) {
        this.link = link;
    }

    /**
     * Freezes the container before its VM is paused or saved. After a restore, the agent thaws it
     * once it has set the date.
     */
    public void freeze() throws InterruptedException {
        CompletableFuture<Boolean> answer;
        synchronized (this) {
            if (suspended) {
                return;
            }
            answer = link.setFreezer(FROZEN);
        }
        boolean _ = await(answer, FREEZE_MILLIS);
    }

    /** Ends {@link #freeze}. */
    public synchronized void thaw() {
        if (!suspended) {
            CompletableFuture<Boolean> _ = link.setFreezer(THAWED);
        }
    }

    /**
     * Freezes the container until {@link #resume}; Queztl's own scripts still run. Returns false if
     * the guest has not confirmed that, and the VM must be paused instead.
     *
     * @param clock the VM's
     */
    public boolean suspend(Clock clock) throws InterruptedException {
        CompletableFuture<Boolean> answer;
        synchronized (this) {
            if (!suspended) {
                suspended = true;
                long since = clock.nanos();
                current = () -> clock.nanos() - since;
            }
            answer = link.setFreezer(SUSPENDED);
        }
        return await(answer, SUSPEND_MILLIS);
    }

    /**
     * Thaws the container in any case.
     *
     * @param setDate whether the guest's clock has been stopped
     */
    public synchronized void resume(boolean setDate) {
        earlierNanos = suspendedNanos();
        suspended = false;
        if (setDate) {
            link.markRestored();
        }
        thaw();
    }

    /** Whether it is between {@link #suspend} and {@link #resume}. */
    public synchronized boolean isSuspended() {
        return suspended;
    }

    /** How long it has been suspended in all, on the VM's clock. */
    public synchronized long suspendedNanos() {
        return earlierNanos + (suspended ? current.getAsLong() : 0);
    }

    /** The agent of an old snapshot does not answer. */
    private static boolean await(CompletableFuture<Boolean> answer, long millis)
            throws InterruptedException {
        try {
            return answer.get(millis, TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return false;
        }
    }
}
