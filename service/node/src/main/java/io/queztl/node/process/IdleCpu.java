package io.queztl.node.process;

import io.queztl.base.process.Backoff;
import io.queztl.linux.HostLoad;
import java.time.Duration;

/** Finds a moment for work that nobody waits for. */
final class IdleCpu {
    private static final Duration POLL = Duration.ofMillis(25);

    /** Threads that wait for each other leave a CPU idle for an instant. */
    private static final int SAMPLES = 4;

    private IdleCpu() {}

    /** Waits until a CPU of the host is idle, or the time is over. */
    static void await(Duration limit) throws InterruptedException {
        long end = System.nanoTime() + limit.toNanos();
        int idle = 0;
        Backoff backoff = new Backoff(POLL.toMillis());
        while (idle < SAMPLES && end - System.nanoTime() > 0) {
            backoff.sleep();
            // The count includes this thread.
            idle = HostLoad.freeCpus().orElse(0) >= 0 ? idle + 1 : 0;
        }
    }
}
