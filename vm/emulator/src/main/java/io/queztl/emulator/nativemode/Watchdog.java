package io.queztl.emulator.nativemode;

import io.queztl.linux.ChildProcesses;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Limits a vCPU's waits for its {@link Sandbox}, from another thread: the kernel's call that
 * receives reports has no timeout, and a poll before it would slow every stretch.
 *
 * <p>It counts its own rounds and not the clock, so time in which the VM's process was stopped or
 * the host suspended does not count.
 */
final class Watchdog implements Runnable {
    /**
     * When a wait is given up.
     *
     * @param roundNanos the time between two checks
     * @param stubRounds for the stub's own work, whose end harms no guest program
     * @param guestRounds for guest code that gets no CPU
     * @param guestCpuNanos for guest code that runs on in spite of kicks
     */
    record Limits(long roundNanos, int stubRounds, int guestRounds, long guestCpuNanos) {
        /** 10 s, 60 s, and 1 s of CPU time. */
        static final Limits DEFAULT = new Limits(250_000_000, 40, 240, 1_000_000_000);
    }

    private final Limits limits;
    private final Runnable giveUp;

    /** Counts the begins and ends of waits, so it is odd during one. */
    private final AtomicLong waits = new AtomicLong();

    /** The executor that may be running guest code. */
    private volatile Sandbox.@Nullable Task guest;

    private volatile boolean closed;

    Watchdog(Limits limits, Runnable giveUp) {
        this.limits = limits;
        this.giveUp = giveUp;
    }

    /** The vCPU begins or ends a wait. */
    void toggle() {
        waits.setRelease(waits.getPlain() + 1);
    }

    void guest(Sandbox.@Nullable Task executor) {
        guest = executor;
    }

    Sandbox.@Nullable Task guest() {
        return guest;
    }

    @Override
    public void run() {
        long seen = 0;
        long cpuBefore = 0;
        int rounds = 0;
        while (!closed) {
            LockSupport.parkNanos(limits.roundNanos());
            // Read between two equal counts, these belong to that wait.
            Sandbox.Task executor = guest;
            long cpu = executor == null ? 0 : ChildProcesses.cpuNanos(executor.process);
            long now = waits.get();
            if (now != seen || now % 2 == 0) {
                seen = now;
                rounds = 0;
                continue;
            }
            if (++rounds == 1) {
                cpuBefore = cpu;
            }
            if (executor == null
                    ? rounds >= limits.stubRounds()
                    : rounds >= limits.guestRounds() || cpu - cpuBefore > limits.guestCpuNanos()) {
                giveUp.run();
            } else if (executor != null) {
                executor.kick();
            }
        }
    }

    /** Lets its thread end after the present round. */
    void close() {
        closed = true;
    }
}
