package io.queztl.runner.cpu;

import io.queztl.linux.UsableMemory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Wakes the keeper of a container ({@code docs/inside/process-1.md}) for what its cgroup does not
 * report: the guest's kernel takes memory for itself, or the host runs short. A timer here costs
 * far less than one in the guest.
 */
public final class DemandWatch implements AutoCloseable {
    static final long TICK_MILLIS = 50;
    static final int HOST_TICKS = 40;

    /** The keeper polls by itself for ten ticks after it is woken. */
    static final int QUIET_TICKS = 5;

    /** A step above the free memory that the keeper maintains. */
    private static final long GUEST_SHORT_BYTES = 576L << 20;

    private static final long STEP_BYTES = 64L << 20;

    /** Twice what a guest may take before it asks the host. */
    private static final long HOST_SHORT_BYTES = 2L << 30;

    private final LongSupplier guestFree;
    private final LongSupplier hostRoom;

    // The most that each has had since the keeper was woken for it.
    private long guestPeak;
    private long hostPeak = Long.MAX_VALUE;

    private long ticks;
    private long quietUntil;
    private boolean closed; // guarded by this

    DemandWatch(LongSupplier guestFree, LongSupplier hostRoom) {
        this.guestFree = guestFree;
        this.hostRoom = hostRoom;
    }

    /**
     * Watches until it is closed.
     *
     * @param guestFree gives the guest's free bytes; negative if they are unknown
     */
    public static DemandWatch start(LongSupplier guestFree, Runnable wake) {
        DemandWatch watch = new DemandWatch(guestFree, UsableMemory::roomBytes);
        Thread.ofPlatform().daemon().name("queztl-memory-demand").start(() -> watch.run(wake));
        return watch;
    }

    private void run(Runnable wake) {
        try {
            while (true) {
                TimeUnit.MILLISECONDS.sleep(TICK_MILLIS);
                synchronized (this) {
                    if (closed) {
                        return;
                    }
                    if (!tick()) {
                        continue;
                    }
                }
                wake.run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns whether the keeper is to be woken now. */
    boolean tick() {
        boolean hostShort = ++ticks % HOST_TICKS == 0 && isHostShort();
        if (hostShort || (ticks >= quietUntil && isGuestShort())) {
            quietUntil = ticks + QUIET_TICKS;
            return true;
        }
        return false;
    }

    /** The last of the free memory stays level while the kernel evicts its page cache. */
    private boolean isGuestShort() {
        long free = guestFree.getAsLong();
        boolean fallen = free < GUEST_SHORT_BYTES && free <= guestPeak - STEP_BYTES;
        guestPeak = fallen ? free : Math.max(guestPeak, free);
        return free >= 0 && (fallen || free < STEP_BYTES);
    }

    private boolean isHostShort() {
        long room = hostRoom.getAsLong();
        boolean fallen = room < HOST_SHORT_BYTES && room < hostPeak - hostPeak / 4;
        hostPeak = fallen ? room : Math.max(hostPeak, room);
        return fallen;
    }

    /** Once this returns, the guest's memory is not read again. */
    @Override
    public synchronized void close() {
        closed = true;
    }
}
