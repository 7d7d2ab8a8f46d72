package io.queztl.linux;

/** The CPU time of the calling platform thread. */
public final class ThreadClock {
    private ThreadClock() {}

    /** Returns the time in nanoseconds. */
    public static long nanos() {
        return PosixClock.nanos(PosixClock.THREAD_CPUTIME);
    }
}
