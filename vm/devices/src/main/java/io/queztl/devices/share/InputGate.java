package io.queztl.devices.share;

import io.queztl.machine.time.Clock;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Holds back all input to a guest while its cache of a shared folder is outdated, so that no
 * message overtakes the change that it announces ({@code docs/inside/share-cache.md}). Any thread
 * may call.
 */
public final class InputGate {
    /** The longest wait, for a guest whose clock is paused or slowed. */
    private static final long LIMIT_NANOS = 400_000_000;

    private static final long STEP_NANOS = 5_000_000;

    private final Clock clock;
    private final List<Runnable> checks = new CopyOnWriteArrayList<>();
    private final AtomicLong closedUntil = new AtomicLong();

    public InputGate(Clock clock) {
        this.clock = clock;
    }

    /** The guest's time in nanoseconds. */
    public long now() {
        return clock.nanos();
    }

    /** Adds a check that runs before each input, and may {@link #hold} it. */
    public void addCheck(Runnable check) {
        checks.add(check);
    }

    /** Whether anything could ever hold input. */
    public boolean hasChecks() {
        return !checks.isEmpty();
    }

    /** Holds input for a span of the guest's time. */
    public void hold(long nanos) {
        closedUntil.set(now() + nanos);
    }

    /** Runs the checks, and returns whether the guest may receive input now. */
    public boolean isOpen() {
        checks.forEach(Runnable::run);
        long until = closedUntil.get();
        return until == 0 || now() >= until;
    }

    /** Returns when the guest may receive input. */
    public void pass() {
        if (!isOpen()) {
            long until = closedUntil.get();
            long limit = System.nanoTime() + LIMIT_NANOS;
            while (now() < until && System.nanoTime() - limit < 0) {
                LockSupport.parkNanos(STEP_NANOS);
            }
            closedUntil.compareAndSet(until, 0);
        }
    }
}
