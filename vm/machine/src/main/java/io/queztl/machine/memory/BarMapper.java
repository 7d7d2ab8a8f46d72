package io.queztl.machine.memory;

import java.lang.foreign.MemorySegment;

/**
 * Lets vCPUs access a host device's memory without leaving the guest. The device stays on the MMIO
 * bus, which receives every access that the accelerator does not carry out itself.
 */
public interface BarMapper {
    /** For an accelerator that sends all accesses to the bus. */
    BarMapper NONE =
            new BarMapper() {
                @Override
                public boolean map(long guestPhysical, MemorySegment pages) {
                    return false;
                }

                @Override
                public void unmap(long guestPhysical) {}
            };

    /**
     * Maps whole pages. The vCPUs may run meanwhile.
     *
     * @return false if they cannot be mapped there
     */
    boolean map(long guestPhysical, MemorySegment pages);

    /** Undoes the {@link #map} at an address; no vCPU accesses the pages once it returns. */
    void unmap(long guestPhysical);
}
