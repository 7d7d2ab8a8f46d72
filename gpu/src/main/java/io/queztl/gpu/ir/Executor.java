package io.queztl.gpu.ir;

/** Runs the work-groups of one launch on one host thread. */
public interface Executor extends AutoCloseable {
    /**
     * Runs neighbouring work-groups, from an id on along the first dimension.
     *
     * @return false if it was stopped
     */
    boolean run(int x, int y, int z, int count);

    /** Makes {@link #run} return soon, now and later. Any thread may call it until the close. */
    void stop();

    @Override
    void close();
}
