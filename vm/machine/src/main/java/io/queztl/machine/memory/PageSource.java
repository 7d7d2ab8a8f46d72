package io.queztl.machine.memory;

/** Fetches pages that are {@link SecondStage#ABSENT}, during the post-copy phase of a migration. */
@FunctionalInterface
public interface PageSource {
    /**
     * Returns when no page of the range is absent. Any thread may call.
     *
     * @throws IllegalStateException if the pages will never arrive; the VM has ended then
     */
    void fetch(long guestPhysical, long bytes);
}
