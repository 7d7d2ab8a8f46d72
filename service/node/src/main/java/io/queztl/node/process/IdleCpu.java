package io.queztl.node.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds a moment for work that nobody waits for. */
final class IdleCpu {
    private static final Duration POLL = Duration.ofMillis(25);

    /** Threads that wait for each other leave a CPU idle for an instant. */
    private static final int SAMPLES = 4;

    /** The fourth field of {@code /proc/loadavg}: the threads that can run, and all threads. */
    private static final Pattern RUNNABLE = Pattern.compile(" (\\d{1,9})/\\d+ ");

    private IdleCpu() {}

    /** Waits until a CPU of the host is idle, or the time is over. */
    static void await(Duration limit) throws InterruptedException {
        long end = System.nanoTime() + limit.toNanos();
        int idle = 0;
        while (idle < SAMPLES && end - System.nanoTime() > 0) {
            Thread.sleep(POLL);
            idle = isIdle() ? idle + 1 : 0;
        }
    }

    private static boolean isIdle() {
        try {
            return isIdle(
                    Files.readString(Path.of("/proc/loadavg")),
                    Runtime.getRuntime().availableProcessors());
        } catch (IOException e) {
            return true; // the host does not tell
        }
    }

    /** The count includes the thread that reads it. */
    static boolean isIdle(String loadAverage, int cpus) {
        Matcher runnable = RUNNABLE.matcher(loadAverage);
        return !runnable.find() || Integer.parseInt(runnable.group(1)) - 1 < cpus;
    }
}
