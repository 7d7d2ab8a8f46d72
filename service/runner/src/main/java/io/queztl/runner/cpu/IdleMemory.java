package io.queztl.runner.cpu;

import io.queztl.emulator.jvm.JavaHeap;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.ProcessTree;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Returns the memory that this process needed for a boot, or other work, once its guest is idle.
 * The JVM's serial collector does so only after a full collection, which nothing else triggers: it
 * promotes into an ever larger old generation, up to a quarter of the host's memory. A full
 * collection costs nothing while no guest code runs; a guest that is never idle gets one when
 * garbage has piled up.
 */
public final class IdleMemory {
    private static final long CHECK_SECONDS = 10;

    /** The process is idle if it uses at most this much CPU time between two checks. */
    private static final Duration IDLE = Duration.ofMillis(500);

    /** It is busy if it uses more than this. */
    private static final Duration BUSY = Duration.ofSeconds(5);

    /** How much the heap must have grown to justify pausing an idle guest briefly. */
    private static final long WORTH_BYTES = 8 << 20;

    /** How much the heap may grow between two full collections, or by its size if that is more. */
    private static final long GROWTH_BYTES = 128 << 20;

    private final Runnable dropCaches;
    private final Trim code;
    private final Trim guest;
    private final Trim busy;
    private Duration seen = Duration.ZERO;
    private long usedThen;

    /**
     * @param dropCaches drops what can be recomputed
     * @param code drops machine code, which only an idle guest can spare
     * @param guest releases the memory that the guest does not need
     * @param busy rearranges the memory of a busy guest for speed
     */
    private IdleMemory(Runnable dropCaches, Trim code, Trim guest, Trim busy) {
        this.busy = busy;
        this.code = code;
        this.dropCaches = dropCaches;
        this.guest = guest;
    }

    /** Releases guest memory. */
    @FunctionalInterface
    public interface Trim {
        /** Releases the memory that the guest does not need; may pause it briefly. */
        void run() throws InterruptedException;
    }

    /** Starts a thread that manages this process's memory until it is interrupted. */
    public static Thread watch(Runnable dropCaches, Trim code, Trim guest, Trim busy) {
        return Thread.ofPlatform()
                .daemon()
                .name("queztl-memory")
                .start(new IdleMemory(dropCaches, code, guest, busy)::watch);
    }

    /** Releases memory now, unconditionally, for a guest that will be idle. */
    public static void release(Runnable dropCaches, Trim guest) throws InterruptedException {
        dropCaches.run();
        JavaHeap.collectAndShrink();
        guest.run();
    }

    private void watch() {
        try {
            while (true) {
                TimeUnit.SECONDS.sleep(CHECK_SECONDS);
                check();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void check() throws InterruptedException {
        Duration spent = cpuTime().minus(seen);
        if (spent.compareTo(BUSY) > 0) {
            busy.run();
        }
        boolean idle = spent.compareTo(IDLE) <= 0;
        if (used() - usedThen > (idle ? WORTH_BYTES : Math.max(usedThen, GROWTH_BYTES))) {
            if (idle) {
                code.run();
                release(dropCaches, guest);
            } else {
                dropCaches.run();
                System.gc();
            }
            usedThen = used();
        }
        seen = cpuTime();
    }

    private static long used() {
        Runtime r = Runtime.getRuntime();
        return r.totalMemory() - r.freeMemory();
    }

    /**
     * Returns the CPU time of this process and its children so far; zero if the host does not
     * report it.
     */
    private static Duration cpuTime() {
        try {
            return Duration.ofNanos(ProcessTree.cpuNanos(OwnProcess.pid()));
        } catch (IOException e) {
            return Duration.ZERO;
        }
    }
}
