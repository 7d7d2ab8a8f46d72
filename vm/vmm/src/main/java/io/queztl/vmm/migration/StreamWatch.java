package io.queztl.vmm.migration;

import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Bounds every wait on a migration's connection, and holds the first reason for which the migration
 * failed. One thread sends heartbeats; another, which never blocks on the connection, closes it
 * when the other side is silent or a failure has not been noticed in time. Both end with the
 * connection.
 */
final class StreamWatch {
    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long HEARTBEAT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** How long the last frames may take before the connection is closed. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final FrameStream stream;
    private final AtomicReference<@Nullable MigrationException> failure = new AtomicReference<>();
    private volatile Runnable check = () -> {};
    private volatile boolean closing;

    StreamWatch(FrameStream stream) {
        this.stream = stream;
    }

    void start(Duration silence) {
        Thread.ofPlatform().daemon().name("queztl-migration-heartbeat").start(this::beat);
        Thread.ofPlatform().daemon().name("queztl-migration-watch").start(() -> watch(silence));
    }

    /** Sets a quick task that runs at each tick. */
    void onTick(Runnable task) {
        check = task;
    }

    /** Records a failure, and returns the first one. Any thread may call. */
    MigrationException fail(Throwable reason) {
        failure.compareAndSet(null, MigrationException.of(reason));
        closing = true;
        return Objects.requireNonNull(failure.get());
    }

    /** Closes the connection unless the other side does so soon. */
    void closeSoon() {
        closing = true;
    }

    /** Throws the failure, if there is one. */
    void check() throws MigrationException {
        MigrationException first = failure.get();
        if (first != null) {
            throw first;
        }
    }

    private void beat() {
        try {
            LockSupport.parkNanos(HEARTBEAT_NANOS);
            while (!stream.closed() && !closing) {
                stream.signal(FrameType.HEARTBEAT);
                LockSupport.parkNanos(HEARTBEAT_NANOS);
            }
        } catch (IOException e) {
            // The reader reports it, after any error message that the other side has sent.
        }
    }

    /** Counts ticks, so that time in which this process was stopped is not the other's silence. */
    private void watch(Duration silence) {
        long mark = -1;
        long silentNanos = 0;
        long closingNanos = 0;
        while (!stream.closed()) {
            LockSupport.parkNanos(TICK_NANOS);
            check.run();
            long now = stream.waitMark();
            silentNanos = now >= 0 && now == mark ? silentNanos + TICK_NANOS : 0;
            mark = now;
            closingNanos += closing ? TICK_NANOS : 0;
            if (silentNanos > silence.toNanos()) {
                fail(
                        new MigrationException(
                                "the %s has sent nothing for %s"
                                        .formatted(stream.peer(), text(silence))));
                stream.close();
            } else if (closingNanos > GRACE_NANOS) {
                stream.close();
            }
        }
    }

    /** A time limit in a message. */
    static String text(Duration limit) {
        return limit.toMillisPart() == 0 ? limit.toSeconds() + " s" : limit.toMillis() + " ms";
    }
}
