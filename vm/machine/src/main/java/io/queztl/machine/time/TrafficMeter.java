package io.queztl.machine.time;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;

/** Counts what goes one way through a device, and how long each piece took. Any thread may call. */
public final class TrafficMeter {
    /** Up to how many nanoseconds each but the last count goes, the bounds themselves included. */
    public static final List<Long> BOUNDS =
            List.of(
                    50_000L,
                    100_000L,
                    250_000L,
                    500_000L,
                    1_000_000L,
                    2_500_000L,
                    5_000_000L,
                    10_000_000L,
                    25_000_000L,
                    50_000_000L,
                    100_000_000L,
                    250_000_000L,
                    1_000_000_000L,
                    10_000_000_000L);

    private static final long[] LIMITS = BOUNDS.stream().mapToLong(Long::longValue).toArray();

    private final LongAdder bytes = new LongAdder();
    private final LongAdder nanos = new LongAdder();
    private final AtomicLongArray counts = new AtomicLongArray(LIMITS.length + 1);

    /** Nothing has come through yet. */
    public TrafficMeter() {}

    /** One piece has come through since {@code start}, a time of {@link System#nanoTime}. */
    public void add(long start, long size) {
        long time = System.nanoTime() - start;
        int i = 0;
        while (i < LIMITS.length && time > LIMITS[i]) {
            i++;
        }
        bytes.add(size);
        nanos.add(time);
        counts.incrementAndGet(i);
    }

    /** All so far. */
    public Traffic traffic() {
        List<Long> all = new ArrayList<>();
        for (int i = 0; i < counts.length(); i++) {
            all.add(counts.get(i));
        }
        return new Traffic(bytes.sum(), nanos.sum(), all);
    }

    /**
     * What has come through.
     *
     * @param bytes of all pieces
     * @param nanos that they took, together
     * @param counts how many took up to each of {@link #BOUNDS}, and not up to the one before; the
     *     last is for longer ones
     */
    public record Traffic(long bytes, long nanos, List<Long> counts) {}
}
