package io.queztl.base.process;

import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.ProcessTree;
import java.io.BufferedReader;
import java.io.FileReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Notices when work that nobody waits for takes CPU time from other processes. Thread-safe. */
public final class CpuContention {
    private static final Duration WINDOW = Duration.ofMillis(300);

    /** The unit of /proc/stat. */
    private static final long TICK_NANOS = 10_000_000;

    /** In CPUs: less than this is idle, and other processes use more than that. */
    private static final double SPARE = 0.2, OTHERS = 0.4;

    /** Totals in nanoseconds: the time, the host's busy and idle CPU time, and this process's. */
    record Sample(long time, long busy, long idle, long own) {
        /** Reads the first line of /proc/stat ({@code proc_stat(5)}). */
        static Sample of(long time, String line, long own) {
            String[] ticks = line.split(" +", -1);
            long busy = 0;
            for (int field = 1; field <= 3; field++) {
                busy += Long.parseLong(ticks[field]);
            }
            long idle = Long.parseLong(ticks[4]) + Long.parseLong(ticks[5]);
            return new Sample(time, busy * TICK_NANOS, idle * TICK_NANOS, own);
        }

        boolean isContendedSince(Sample earlier) {
            long span = time - earlier.time;
            return idle - earlier.idle < SPARE * span
                    && busy - earlier.busy - (own - earlier.own) > OTHERS * span;
        }
    }

    // guarded by this
    private @Nullable Sample last;
    private boolean seen;

    /** Whether there has been contention between any two calls. */
    public synchronized boolean wasSeen() {
        long now = System.nanoTime();
        Sample earlier = last;
        if (!seen && (earlier == null || now - earlier.time > WINDOW.toNanos())) {
            try (BufferedReader in =
                    new BufferedReader(new FileReader("/proc/stat", StandardCharsets.ISO_8859_1))) {
                long own = ProcessTree.cpuNanos(OwnProcess.pid());
                Sample sample = Sample.of(now, String.valueOf(in.readLine()), own);
                seen = earlier != null && sample.isContendedSince(earlier);
                last = sample;
            } catch (IOException | NumberFormatException | IndexOutOfBoundsException e) {
                Log.debug(CpuContention.class, "the host's CPU time", e);
                last = new Sample(now, 0, 0, 0);
            }
        }
        return seen;
    }
}
