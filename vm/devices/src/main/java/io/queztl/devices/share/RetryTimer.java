package io.queztl.devices.share;

import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Runs a task a few milliseconds after it was scheduled. A device polls for the host's locks with
 * it: a thread that waited in the kernel instead could not be stopped for a pause or a snapshot.
 */
public final class RetryTimer implements AutoCloseable {
    private static final long MILLIS = 10;

    private final String name;
    private final Runnable task;
    private final Semaphore scheduled = new Semaphore(0);
    private @Nullable Thread thread;
    private boolean closed;

    /** Its thread starts with the first {@link #schedule}. */
    public RetryTimer(String name, Runnable task) {
        this.name = name;
        this.task = task;
    }

    /** Schedules the task to run soon; calls before it runs are coalesced. Any thread may call. */
    public synchronized void schedule() {
        if (thread == null && !closed) {
            thread =
                    Thread.ofPlatform().daemon().name("queztl-" + name + "-locks").start(this::run);
        }
        scheduled.release();
    }

    private void run() {
        try {
            while (true) {
                scheduled.acquire();
                Thread.sleep(MILLIS);
                scheduled.drainPermits();
                task.run();
            }
        } catch (InterruptedException e) {
            // Closed.
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (thread != null) {
            thread.interrupt();
        }
    }
}
