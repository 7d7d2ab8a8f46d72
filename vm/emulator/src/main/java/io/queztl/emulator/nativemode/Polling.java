package io.queztl.emulator.nativemode;

import java.util.concurrent.locks.LockSupport;
import java.util.function.IntSupplier;

/**
 * Decides when a vCPU and its executor take a CPU each, and wait for each other by polling memory.
 * That saves two context switches for each exit, but waking the second CPU costs several exits. So
 * it begins after a series of short stretches, whose length follows how long polling has lasted
 * before.
 */
final class Polling {
    /**
     * The longest stretch that counts as short, and how long an executor may need to get its CPU.
     */
    private static final long STRETCH_NANOS = 100_000, WAKE_NANOS = 400_000;

    private static final int SHORTEST_SERIES = 8, LONGEST_SERIES = 2048;

    /** The polled stretches that pay for waking a CPU. */
    private static final int WORTHWHILE = 32;

    /** The polled stretches between two looks at the host's load. */
    private static final int LOAD_INTERVAL = 512;

    private static final long SLEEP_NANOS = 10_000;

    private final IntSupplier freeCpus;
    private int needed = SHORTEST_SERIES;
    private long series;
    private boolean active;

    /** The looks in a row at which a thread has lacked a CPU. */
    private int crowded;

    /**
     * @param freeCpus the host's CPUs less its runnable threads
     */
    Polling(IntSupplier freeCpus) {
        this.freeCpus = freeCpus;
    }

    /** Whether the next stretch is to be polled. */
    boolean isActive() {
        return active;
    }

    /**
     * How long the vCPU polls. A series that has paid outlasts a timer that preempts the executor.
     */
    long patience(boolean awake) {
        return awake && series < WORTHWHILE ? STRETCH_NANOS : WAKE_NANOS;
    }

    /** Counts a stretch. */
    void ran(long nanos) {
        series++;
        if (active) {
            if (series % LOAD_INTERVAL == 0) {
                crowded = freeCpus.getAsInt() < 0 ? crowded + 1 : 0;
                if (crowded > 1) {
                    end();
                }
            }
        } else if (nanos > STRETCH_NANOS) {
            series = Math.max(0, series - SHORTEST_SERIES);
        } else if (series >= needed) {
            series = 0;
            active = true;
            if (!hasFreeCpu()) {
                end();
            }
        }
    }

    /**
     * The vCPU has often preempted its executor, which then counts as runnable, and would not move
     * to another CPU. A short sleep lets it block.
     */
    private boolean hasFreeCpu() {
        if (freeCpus.getAsInt() < 0) {
            return false;
        }
        LockSupport.parkNanos(SLEEP_NANOS);
        return freeCpus.getAsInt() > 0;
    }

    /** The executor has had to block. */
    void end() {
        if (active) {
            needed =
                    Math.clamp(
                            series < WORTHWHILE ? needed * 2L : needed / 4,
                            SHORTEST_SERIES,
                            LONGEST_SERIES);
        }
        active = false;
        series = 0;
    }
}
