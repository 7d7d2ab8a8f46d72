package io.queztl.base.process;

import java.util.concurrent.TimeUnit;

/**
 * The pauses of a loop that polls for one event. They grow with the time waited, so that the loop
 * ends at most 2 % later, and takes little of a busy host's CPU from the work that it waits for.
 */
public final class Backoff {
    private static final int FRACTION = 50;
    private static final long MAX_MILLIS = 200;

    private final long begun = System.nanoTime();
    private final long minMillis;

    /** Begins a wait whose first pauses have this length. */
    public Backoff(long minMillis) {
        this.minMillis = minMillis;
    }

    /** Returns the length of the next pause. */
    public long millis() {
        long waited = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
        return Math.max(minMillis, Math.min(waited / FRACTION, MAX_MILLIS));
    }

    /** Pauses once. */
    public void sleep() throws InterruptedException {
        Thread.sleep(millis());
    }
}
