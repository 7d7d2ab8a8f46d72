package io.queztl.gpu;

import io.queztl.gpu.device.NdRange;

/** One execution of a kernel. */
public interface Launch {
    /**
     * Runs the work-groups from a number on. One thread at a time may call it.
     *
     * @return the first work-group that is not complete; {@link NdRange#groups()} if all are
     */
    long run(long firstGroup);

    /**
     * Makes {@link #run} return once the work-groups that have begun are complete. If it is not
     * running, that holds for its next call. Each call completes at least one work-group.
     */
    void suspend();

    /** Makes {@link #run} return at once, for good; work-groups are left incomplete. */
    void stop();

    /** Takes what the kernel has printed. */
    byte[] takeOutput();
}
