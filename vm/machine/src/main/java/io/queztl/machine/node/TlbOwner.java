package io.queztl.machine.node;

/** A vCPU that caches translations to pages which another node may claim. */
public interface TlbOwner {
    /** Has the vCPU call {@link PageAccess#poll} soon. Any thread may call. */
    void attend();

    /**
     * Drops the translations that lead to a page; on the vCPU's thread.
     *
     * @param page its offset in RAM
     * @param linear the only linear address that maps it, or {@link PageAccess#ANY_ADDRESS}
     */
    void drop(long page, long linear, boolean writesOnly);

    /** Drops all translations; on the vCPU's thread. */
    void dropAll();
}
