package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.base.CommandException;
import io.queztl.linux.Log;
import io.queztl.node.LoadSampler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Fills a {@link LoadHistory} on a thread of its own, from a client's first request until a day
 * after the last. A daemon whose charts have no reader therefore never wakes its VMs.
 */
final class LoadRecorder {
    private static final Duration WATCHED_INTERVAL = Duration.ofSeconds(2);
    private static final Duration UNWATCHED_INTERVAL = Duration.ofSeconds(15);
    private static final Duration LIFETIME = Duration.ofDays(1);

    /** With many VMs, the pause is this many times as long as the sample took. */
    private static final int PAUSE_FACTOR = 10;

    private final Node node;
    private final LoadHistory history = new LoadHistory();
    private volatile long requestedNanos;
    private volatile @Nullable Long hostCpuPercent;
    private @Nullable Thread thread; // guarded by this

    /** The clock ticks of all CPUs of the host (proc_stat(5)). */
    private record Ticks(long all, long idle) {
        private static final int IDLE = 3, IOWAIT = 4, STEAL = 7;

        static Ticks read() throws IOException {
            String sums = Files.readAllLines(Path.of("/proc/stat")).getFirst();
            long[] ticks =
                    Arrays.stream(sums.split(" +")).skip(1).mapToLong(Long::parseLong).toArray();
            // The fields after it repeat the time of guests.
            return new Ticks(Arrays.stream(ticks, 0, STEAL + 1).sum(), ticks[IDLE] + ticks[IOWAIT]);
        }

        long busyPercentSince(Ticks earlier) {
            long passed = all - earlier.all;
            return passed <= 0 ? 0 : Math.clamp(100 - 100 * (idle - earlier.idle) / passed, 0, 100);
        }
    }

    LoadRecorder(Node node) {
        this.node = node;
    }

    /** Returns the history, and starts or prolongs its recording. */
    synchronized LoadHistory request() {
        requestedNanos = System.nanoTime();
        if (thread == null || !thread.isAlive()) {
            thread = Thread.ofPlatform().daemon().name("queztl-load").start(this::record);
        }
        return history;
    }

    /** How busy the host's CPUs were in the last interval, 100 for all; null before the first. */
    @Nullable Long hostCpuPercent() {
        request();
        return hostCpuPercent;
    }

    private void record() {
        LoadSampler sampler = new LoadSampler(node, true);
        Ticks ticks = null;
        long previous = 0;
        try {
            while (within(LIFETIME, requestedNanos)) {
                long start = System.nanoTime();
                try {
                    List<LoadSampler.Load> loads = sampler.next();
                    long now = System.currentTimeMillis();
                    if (previous != 0 && now > previous) {
                        history.add(now, now - previous, loads);
                    }
                    previous = now;
                    Ticks earlier = ticks;
                    ticks = Ticks.read();
                    hostCpuPercent = earlier == null ? null : ticks.busyPercentSince(earlier);
                } catch (IOException | CommandException e) {
                    Log.debug(LoadRecorder.class, "a sample of the load", e);
                }
                pause(Duration.ofNanos(PAUSE_FACTOR * (System.nanoTime() - start)));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void pause(Duration least) throws InterruptedException {
        long start = System.nanoTime();
        do {
            Thread.sleep(WATCHED_INTERVAL);
        } while (within(UNWATCHED_INTERVAL, start)
                && (within(least, start) || !within(UNWATCHED_INTERVAL, requestedNanos)));
    }

    private static boolean within(Duration time, long sinceNanos) {
        return System.nanoTime() - sinceNanos < time.toNanos();
    }
}
