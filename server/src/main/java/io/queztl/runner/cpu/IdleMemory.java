package io.queztl.runner.cpu;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Gives back what this process needed for a boot, or other work, once its guest is idle. The JVM's
 * serial collector does so only after a full collection, which nothing else asks for: it promotes
 * into an ever larger old generation, up to a quarter of the host's memory. One that runs when no
 * guest code does disturbs nobody; a guest that is never idle gets one when garbage has piled up.
 */
public final class IdleMemory {
    private static final long LOOK_SECONDS = 10;

    /** CPU time between two looks up to which the process is idle. */
    private static final Duration IDLE = Duration.ofMillis(500);

    /** How much the heap must have grown before an idle guest is stopped for a moment. */
    private static final long WORTH_BYTES = 8 << 20;

    /** The young generation of an idle guest; the launcher gives it more for a boot. */
    private static final long YOUNG_BYTES = 2 << 20;

    /** Percent of its old generation that may be free; the launcher gives it more for a boot. */
    private static final long FREE_PERCENT = 2;

    /** How much the heap may grow between two full collections, or by its size if that is more. */
    private static final long GROWTH_BYTES = 128 << 20;

    private final Runnable forget;
    private final Trim guest;
    private Duration seen = Duration.ZERO;
    private long usedThen;

    /**
     * @param forget drops what can be made again
     * @param guest gives back what the guest does not need
     */
    private IdleMemory(Runnable forget, Trim guest) {
        this.forget = forget;
        this.guest = guest;
    }

    /** What is done with a guest's memory. */
    @FunctionalInterface
    public interface Trim {
        /** Gives back what the guest does not need; it may stand for moments. */
        void run() throws InterruptedException;
    }

    /** Looks after the memory of this process from now on, until the thread is interrupted. */
    public static Thread watch(Runnable forget, Trim guest) {
        return Thread.ofPlatform()
                .daemon()
                .name("queztl-memory")
                .start(new IdleMemory(forget, guest)::watch);
    }

    /** Does it once, for a guest that will be idle, without a look at what that is worth. */
    public static void release(Runnable forget, Trim guest) throws InterruptedException {
        forget.run();
        collectAndShrink();
        guest.run();
    }

    private void watch() {
        try {
            while (true) {
                TimeUnit.SECONDS.sleep(LOOK_SECONDS);
                look();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void look() throws InterruptedException {
        boolean idle = cpuTime().minus(seen).compareTo(IDLE) <= 0;
        if (used() - usedThen > (idle ? WORTH_BYTES : Math.max(usedThen, GROWTH_BYTES))) {
            if (idle) {
                release(forget, guest);
            } else {
                forget.run();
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

    /** What the process has used of CPUs so far; nothing if the host does not tell. */
    private static Duration cpuTime() {
        return ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
    }

    /**
     * A full collection ends with new sizes for both generations. The smallest size of the young
     * one is the one it starts with, unless the JVM's interface for its own tests, where the
     * launcher has switched it on, says otherwise meanwhile.
     */
    private static void collectAndShrink() {
        try {
            Class<?> c = Class.forName("jdk.test.whitebox.WhiteBox", true, null);
            IdleMemory.class.getModule().addReads(c.getModule());
            Object jvm = c.getDeclaredConstructor().newInstance();
            Object size = set(jvm, "SizeT", "NewSize", YOUNG_BYTES);
            Object least = set(jvm, "Uintx", "MinHeapFreeRatio", FREE_PERCENT);
            Object most = set(jvm, "Uintx", "MaxHeapFreeRatio", FREE_PERCENT);
            // The first makes room in the old generation. Only if all of the young one moves there
            // can it become smaller.
            System.gc();
            System.gc();
            set(jvm, "Uintx", "MaxHeapFreeRatio", most);
            set(jvm, "Uintx", "MinHeapFreeRatio", least);
            set(jvm, "SizeT", "NewSize", size);
        } catch (ReflectiveOperationException | LinkageError e) {
            // Another JVM, or started otherwise: the collection alone helps, too.
            System.gc();
        }
    }

    /** Sets an option of the JVM's, and returns what it was. */
    private static Object set(Object jvm, String type, String option, Object value)
            throws ReflectiveOperationException {
        Class<?> c = jvm.getClass();
        Object before = c.getMethod("get" + type + "VMFlag", String.class).invoke(jvm, option);
        c.getMethod("set" + type + "VMFlag", String.class, long.class).invoke(jvm, option, value);
        return before;
    }
}
