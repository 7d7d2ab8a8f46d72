package io.queztl.gpu.ir;

/** Runs the work-groups of one launch on the host thread that created it. */
public interface Executor {
    /**
     * Runs neighbouring work-groups, from an id on along the first dimension.
     *
     * @return false if it was stopped
     */
    boolean run(int x, int y, int z, int count);

    /** Makes {@link #run} return soon, now and later. Any thread may call it. */
    void stop();
}
