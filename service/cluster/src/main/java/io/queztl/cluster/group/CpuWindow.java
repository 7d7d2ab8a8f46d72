package io.queztl.cluster.group;

import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The recent CPU use of one healthy member, from samples of its process's CPU time. Thread-safe.
 */
final class CpuWindow {
    /** Samples of this first time are ignored: a new process is busy translating and compiling. */
    private static final long WARM_UP_MILLIS = 5000;

    private static final long SHORTEST_MILLIS = 5000;
    private static final long LONGEST_MILLIS = Autoscaler.STEP_MILLIS;

    private record Sample(long millis, double cpuSeconds) {}

    private final long begunMillis;
    private final Deque<Sample> samples = new ArrayDeque<>();
    private double cores = 1;

    CpuWindow(long nowMillis) {
        begunMillis = nowMillis;
    }

    /**
     * Adds a sample.
     *
     * @param allowedCores how many cores the member can keep busy
     */
    synchronized void add(long nowMillis, double cpuSeconds, double allowedCores) {
        cores = allowedCores;
        if (nowMillis - begunMillis < WARM_UP_MILLIS) {
            return;
        }
        Sample oldest = samples.poll();
        while (oldest != null
                && !samples.isEmpty()
                && nowMillis - oldest.millis() > LONGEST_MILLIS
                && nowMillis - samples.getFirst().millis() >= SHORTEST_MILLIS) {
            oldest = samples.poll();
        }
        if (oldest != null) {
            samples.addFirst(oldest);
        }
        samples.add(new Sample(nowMillis, cpuSeconds));
    }

    /** Returns the use in percent; null if the samples are too few or too old. */
    synchronized @Nullable Double percent(long nowMillis) {
        if (samples.isEmpty()) {
            return null;
        }
        Sample first = samples.getFirst();
        Sample last = samples.getLast();
        long millis = last.millis() - first.millis();
        if (millis < SHORTEST_MILLIS || nowMillis - last.millis() > LONGEST_MILLIS) {
            return null;
        }
        double share = (last.cpuSeconds() - first.cpuSeconds()) * 1000 / millis / cores;
        return Math.round(Math.clamp(share, 0, 1) * 1000) / 10.0;
    }
}
