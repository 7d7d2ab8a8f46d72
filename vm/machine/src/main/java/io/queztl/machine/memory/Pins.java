package io.queztl.machine.memory;

/** Keeps pages of a distributed VM on this node while a device accesses them. */
public interface Pins {
    /**
     * Returns when this node owns all pages of a range of RAM; an active vCPU must not call it.
     *
     * @throws IllegalStateException if the VM has ended
     */
    void pin(long offset, long bytes);

    /** Ends one {@link #pin} of the same range. */
    void unpin(long offset, long bytes);
}
