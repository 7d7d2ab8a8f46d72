package io.queztl.machine.time;

import java.util.function.LongUnaryOperator;

/** The time of one VM, in nanoseconds, and the date. The time stops while the VM is paused. */
public interface Clock {
    /** See {@link #behindHost}. */
    long UNKNOWN = Long.MIN_VALUE;

    /** Nanoseconds since the VM was created, without the time it was paused. */
    long nanos();

    /** The host's date, which never pauses: nanoseconds since 1970-01-01T00:00:00Z. */
    long wallNanos();

    /**
     * Returns how far {@link System#nanoTime} is ahead of {@link #nanos}, for callers that read the
     * host's clock directly; {@link #UNKNOWN} while the clock is paused or if the offset is not
     * known.
     */
    default long behindHost() {
        return UNKNOWN;
    }

    /** Returns how long the host must wait for a span of this clock's time to pass. */
    default long hostNanos(long span) {
        return span;
    }

    /** True while the clock is paused. */
    default boolean paused() {
        return false;
    }

    /** Registers {@code listener} to run each time the clock resumes after a pause. */
    default void onResume(Runnable listener) {}

    /**
     * Registers a second clock that the guest reads, and that may run faster. At each pause, with
     * all vCPUs stopped, {@code listener} receives this clock's time, and returns the time to pause
     * at: the same or a later one.
     */
    default void onPause(LongUnaryOperator listener) {}
}
