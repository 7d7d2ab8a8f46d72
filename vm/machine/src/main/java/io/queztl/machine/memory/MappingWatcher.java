package io.queztl.machine.memory;

/** Notified when guest-physical pages are remapped to other memory or unmapped. */
@FunctionalInterface
public interface MappingWatcher {
    /**
     * Drops what is known of the pages: translations of addresses and of code. On the thread of a
     * vCPU that accesses a device, or while no vCPU runs.
     */
    void remapped(long guestPhysical, long bytes);
}
