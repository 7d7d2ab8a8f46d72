package io.queztl.base.process;

import io.queztl.linux.HostLoad;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Finds a moment for work that nobody waits for. */
public final class IdleCpu {
    private static final Duration POLL = Duration.ofMillis(25);

    /** Threads that wait for each other leave a CPU idle for an instant. */
    private static final int SAMPLES = 4;

    private static final int QUIET_SAMPLES = 20;

    private IdleCpu() {}

    /**
     * Waits until a CPU of the host is idle; false if the time is over, or the work is obsolete.
     */
    public static boolean await(Duration limit, BooleanSupplier obsolete) {
        return await(1, SAMPLES, limit, obsolete);
    }

    /** Like {@link #await}, for work that takes two CPUs: they must be idle for half a second. */
    public static boolean awaitQuiet(Duration limit, BooleanSupplier obsolete) {
        int cpus = Math.min(2, Runtime.getRuntime().availableProcessors());
        return await(cpus, QUIET_SAMPLES, limit, obsolete);
    }

    private static boolean await(int cpus, int samples, Duration limit, BooleanSupplier obsolete) {
        long end = System.nanoTime() + limit.toNanos();
        Backoff backoff = new Backoff(POLL.toMillis());
        for (int idle = 0; idle < samples; ) {
            if (System.nanoTime() - end > 0 || obsolete.getAsBoolean()) {
                return false;
            }
            try {
                backoff.sleep();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
            // The count includes this thread.
            idle = HostLoad.freeCpus().orElse(cpus) + 1 >= cpus ? idle + 1 : 0;
        }
        return true;
    }
}
