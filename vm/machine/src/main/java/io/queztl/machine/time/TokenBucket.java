package io.queztl.machine.time;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Limits throughput per second and carries briefly unused tokens over. A caller that takes more
 * than is available waits afterwards, so a request of any size gets through. Any thread may call.
 */
public final class TokenBucket {
    /** How many seconds unused tokens stay available: as long as a thread may wake up late. */
    private static final double BURST_SECONDS = 0.1;

    /** So that a change is noticed, and an end. */
    private static final long NAP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final double SECOND_NANOS = 1e9;

    private final LongSupplier clock;
    private final LongConsumer sleep;
    private volatile long rate;

    /** All that was ever taken. */
    private double taken; // guarded by this

    /** How much of that has been let through, or more: what may be taken at once. */
    private double passed; // guarded by this

    private long time; // guarded by this

    /** No limit. */
    public TokenBucket() {
        this(System::nanoTime, LockSupport::parkNanos);
    }

    /**
     * One with a time of its own.
     *
     * @param clock nanoseconds
     * @param sleep lets about so many pass
     */
    public TokenBucket(LongSupplier clock, LongConsumer sleep) {
        this.clock = clock;
        this.sleep = sleep;
    }

    /** How much a second, from now on; 0 for no limit. What is owed stays owed. */
    public synchronized void rate(long perSecond) {
        if (rate == 0) {
            time = clock.getAsLong();
            passed = taken + perSecond * BURST_SECONDS;
        } else {
            settle();
        }
        rate = perSecond;
    }

    /** Whether there is a limit. */
    public boolean limits() {
        return rate != 0;
    }

    private void settle() {
        long now = clock.getAsLong();
        passed += (now - time) * (rate / SECOND_NANOS);
        passed = Math.min(passed, taken + rate * BURST_SECONDS);
        time = now;
    }

    /** Takes some, and waits as long as that is too much. */
    public void take(long amount) {
        double end = charge(amount);
        long left;
        while ((left = nanosTo(end)) > 0) {
            sleep.accept(Math.min(left, NAP_NANOS));
            if (Thread.currentThread().isInterrupted()) {
                return;
            }
        }
    }

    /**
     * Takes some without waiting, for who looks at {@link #waitNanos} before.
     *
     * @return all that was ever taken
     */
    public synchronized double charge(long amount) {
        if (rate != 0) {
            settle();
            taken += amount;
        }
        return taken;
    }

    /**
     * How long it is until all that was taken is paid for, or until it is worth to ask again; 0 if
     * more may be taken now.
     */
    public synchronized long waitNanos() {
        return Math.min(nanosTo(taken), NAP_NANOS);
    }

    private synchronized long nanosTo(double end) {
        long limit = rate;
        if (limit == 0) {
            return 0;
        }
        settle();
        return passed >= end ? 0 : (long) Math.ceil((end - passed) * SECOND_NANOS / limit);
    }
}
