package io.queztl.api.request;

import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Closes a connection after some time, unless the deadline is closed first. */
public final class Deadline implements AutoCloseable {
    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(
                    1, Thread.ofPlatform().daemon().name("queztl-deadlines").factory());

    static {
        TIMER.setRemoveOnCancelPolicy(true);
    }

    private final Future<?> expiry;

    /** Starts the clock. */
    public Deadline(Duration time, Closeable connection) {
        expiry = TIMER.schedule(() -> drop(connection), time.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Closes a connection now. */
    static void drop(Closeable connection) {
        try {
            connection.close();
        } catch (IOException e) {
            Log.debug(Deadline.class, "a slow connection", e);
        }
    }

    @Override
    public void close() {
        expiry.cancel(false);
    }
}
