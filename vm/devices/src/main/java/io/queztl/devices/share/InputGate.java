package io.queztl.devices.share;

import io.queztl.machine.time.Clock;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Holds back all input to a guest while its cache of a shared folder is outdated, so that no
 * message overtakes the change that it announces ({@code docs/inside/share-cache.md}). Any thread
 * may call.
 */
public final class InputGate {
    /** The guest's work of dropping what it has cached of files that others have changed. */
    @FunctionalInterface
    public interface Refresh {
        /**
         * Whether it is done for the changes that were noticed up to a time of {@link
         * System#nanoTime}; if not, it begins.
         *
         * @param patience for how many nanoseconds an idle guest may make no progress before it
         *     counts as done; one that {@link #isGuestWorking} has {@link #MOST_PATIENCE_NANOS}
         */
        boolean isDone(long time, long patience);
    }

    /** The longest wait, for a guest whose clock is paused or slowed. */
    private static final long LIMIT_NANOS = 400_000_000;

    /** How long input waits for a refresh that makes no progress in an idle guest. */
    private static final long PATIENCE_NANOS = 2_000_000_000;

    /** Longer than Linux takes to write a dirty page back by itself. */
    public static final long MOST_PATIENCE_NANOS = 60_000_000_000L;

    private static final long STEP_NANOS = 5_000_000;

    private final Clock clock;
    private final List<Runnable> checks = new CopyOnWriteArrayList<>();
    private final List<Refresh> refreshes = new CopyOnWriteArrayList<>();
    private final List<BooleanSupplier> writeBacks = new CopyOnWriteArrayList<>();
    private final List<BooleanSupplier> stores = new CopyOnWriteArrayList<>();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final AtomicLong closedUntil = new AtomicLong();
    private volatile BooleanSupplier working = () -> false;

    public InputGate(Clock clock) {
        this.clock = clock;
    }

    /** Sets the source of {@link #isGuestWorking}; it must not wait. */
    public void watch(BooleanSupplier source) {
        working = source;
    }

    /**
     * Whether a vCPU runs or waits for the host's CPU or storage, so that a refresh may only be
     * slow.
     */
    public boolean isGuestWorking() {
        return working.getAsBoolean();
    }

    /** Whether the guest is paused, and so cannot refresh anything. */
    public boolean isGuestPaused() {
        return clock.paused();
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

    /** Runs the checks, and returns whether no {@link #hold} is left. */
    public boolean isOpen() {
        checks.forEach(Runnable::run);
        long until = closedUntil.get();
        return until == 0 || now() >= until;
    }

    /** Adds a refresh that input waits for. */
    public void addRefresh(Refresh refresh) {
        refreshes.add(refresh);
    }

    /** Adds a share's parts of {@link #requestWriteBack} and {@link #hasStores}; none may wait. */
    public void addStores(BooleanSupplier requestWriteBack, BooleanSupplier hasStores) {
        writeBacks.add(requestWriteBack);
        stores.add(hasStores);
    }

    /** Whether the guest is known to have stores to mappings that the host lacks, in any share. */
    public boolean hasStores() {
        return stores.stream().anyMatch(BooleanSupplier::getAsBoolean);
    }

    /** Whether the write-backs that were requested up to a time are done. */
    public boolean isWrittenBack(long time) {
        return isRefreshed(time, hasStores() ? MOST_PATIENCE_NANOS : PATIENCE_NANOS);
    }

    /**
     * Has the next refresh write back the guest's stores to mappings, in all shares; returns false
     * if there can be none.
     */
    public boolean requestWriteBack() {
        boolean any = false;
        for (BooleanSupplier request : writeBacks) {
            any |= request.getAsBoolean();
        }
        return any;
    }

    /** Adds what runs when a refresh has ended; it must not wait. */
    public void onRefreshed(Runnable listener) {
        listeners.add(listener);
    }

    /** Whether each {@link Refresh#isDone}. */
    public boolean isRefreshed(long time) {
        return isRefreshed(time, PATIENCE_NANOS);
    }

    private boolean isRefreshed(long time, long patience) {
        boolean all = true;
        for (Refresh refresh : refreshes) {
            all &= refresh.isDone(time, patience);
        }
        return all;
    }

    /** A refresh has ended. The caller must not hold a lock that {@link Refresh#isDone} takes. */
    public void refreshed() {
        synchronized (this) {
            notifyAll();
        }
        listeners.forEach(Runnable::run);
    }

    /**
     * Waits until the guest may receive input. A refresh needs the guest's vCPUs and its virtio-fs
     * devices, so those must not call this.
     *
     * @return false if that needs a guest that is paused; the caller must try again later
     */
    public boolean pass() {
        if (!passHold()) {
            return false;
        }
        long time = System.nanoTime();
        if (isRefreshed(time)) {
            return true;
        }
        synchronized (this) {
            try {
                while (!isRefreshed(time)) {
                    if (isGuestPaused()) {
                        return false;
                    }
                    TimeUnit.NANOSECONDS.timedWait(this, STEP_NANOS);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        return true;
    }

    /**
     * Runs the checks, and waits until no {@link #hold} is left; false if a pause prevents that.
     */
    public boolean passHold() {
        if (!isOpen()) {
            long until = closedUntil.get();
            long limit = System.nanoTime() + LIMIT_NANOS;
            while (now() < until && System.nanoTime() - limit < 0) {
                LockSupport.parkNanos(STEP_NANOS);
            }
            if (now() < until && isGuestPaused()) {
                return false;
            }
            closedUntil.compareAndSet(until, 0);
        }
        return true;
    }
}
