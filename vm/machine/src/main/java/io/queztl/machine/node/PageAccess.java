package io.queztl.machine.node;

/**
 * One vCPU's access to the memory of a distributed VM. Only the vCPU's thread calls it.
 *
 * <p>A vCPU is active from {@link #resume} to {@link #suspend}. A page that it has taken stays on
 * this node until the vCPU polls or is suspended. So it must be suspended whenever it may block,
 * and must take its pages again afterwards.
 */
public interface PageAccess {
    /** The linear address of an access that makes no TLB entry. */
    long NO_ADDRESS = 1;

    /** Represents several linear addresses of one page. */
    long ANY_ADDRESS = 2;

    /**
     * Takes a page if this node has it with the needed rights; never waits for another node.
     *
     * @param page its offset in RAM
     * @param linear the address of the page in the TLB entry that is about to be made
     */
    boolean take(long page, boolean write, long linear);

    /**
     * Fetches a page while the vCPU is suspended. The page is reserved until the vCPU takes it, or
     * is suspended again.
     *
     * @param rip where the guest is, for reports
     * @throws IllegalStateException if the VM has ended
     */
    void await(long page, boolean write, long linear, long rip);

    /**
     * Makes the pages that the vCPU fetches from now on stay longer, even while it is suspended.
     *
     * @param attempt how often an instruction has lost one page while it waited for another
     */
    void insist(int attempt);

    /** Gives up the pages that other nodes have claimed. */
    void poll();

    /** Gives up the claimed pages, and promises to access none until {@link #resume}. */
    void suspend();

    /** Drops the translations to pages that have left meanwhile. */
    void resume();
}
