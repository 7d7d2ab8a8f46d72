package io.queztl.gpu;

/** One execution of a kernel. */
public interface Launch {
    /** Runs the work-groups from a number on; returns the first that has not run. */
    long run(long firstGroup);

    /** Makes {@link #run} return once the work-groups that have begun are complete. */
    void suspend();

    /** Makes {@link #run} return at once, for good; work-groups are left incomplete. */
    void stop();

    /** Takes what the kernel has printed. */
    byte[] takeOutput();
}
