package io.queztl.vmm.migration;

import io.queztl.machine.time.TokenBucket;
import io.queztl.vmm.migration.MigrationProgress.Phase;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** Limits the bandwidth of pre-copy, and reports progress; on the migration's thread. */
final class ProgressMeter {
    private static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final FrameStream stream;
    private final StreamWatch watch;
    private final Consumer<MigrationProgress> listener;
    private final TokenBucket bandwidth = new TokenBucket();
    private Phase phase = Phase.SETUP;
    private int round;
    private int throttlePercent;
    private long charged;
    private long copyStart = System.nanoTime();
    private long reported = System.nanoTime() - REPORT_NANOS;

    ProgressMeter(
            FrameStream stream,
            StreamWatch watch,
            long bytesPerSecond,
            Consumer<MigrationProgress> listener) {
        this.stream = stream;
        this.watch = watch;
        this.listener = listener;
        bandwidth.rate(bytesPerSecond);
    }

    void beginRound(int throttle) {
        if (round++ == 0) {
            copyStart = System.nanoTime();
        }
        throttlePercent = throttle;
        phase(Phase.PRE_COPY);
    }

    /** Enters a phase; the first call of {@link #pace} in it reports. */
    void phase(Phase next) {
        if (phase != next) {
            phase = next;
            reported = System.nanoTime() - REPORT_NANOS;
        }
    }

    int rounds() {
        return round;
    }

    /** See {@link Pacer}. A guest that is paused or waits for its pages gets the full bandwidth. */
    void pace(long remainingBytes) throws IOException {
        watch.check();
        if (phase == Phase.DOWNTIME) {
            return;
        }
        report(remainingBytes);
        if (phase != Phase.POST_COPY && bandwidth.limits()) {
            long sent = stream.sentBytes();
            double _ = bandwidth.charge(sent - charged);
            charged = sent;
            for (long wait; (wait = bandwidth.waitNanos()) > 0; ) {
                stream.flush();
                LockSupport.parkNanos(wait);
                watch.check();
                report(remainingBytes);
            }
        }
    }

    private void report(long remainingBytes) {
        long now = System.nanoTime();
        if (now - reported >= REPORT_NANOS) {
            reported = now;
            long sent = stream.sentBytes();
            long rate = (long) (sent * 1e9 / Math.max(REPORT_NANOS, now - copyStart));
            listener.accept(
                    new MigrationProgress(
                            phase, round, sent, remainingBytes, rate, throttlePercent));
        }
    }
}
