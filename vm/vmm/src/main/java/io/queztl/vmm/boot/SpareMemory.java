package io.queztl.vmm.boot;

import io.queztl.linux.UsableMemory;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.layout.Layout;

/**
 * Lets Linux report memory that it has not plugged yet ({@code docs/inside/process-1.md}). The
 * guest writes a number of MiB to one 32-bit port, and the device adds it to the kernel's global
 * counts of all pages and of free pages. The allocator goes by those of its zones. A read gives the
 * machine's RAM in MiB, or 0 if the counters are unknown. A second port gives the MiB that the host
 * has left, and takes the address in MiB at which a slot ends that the guest is about to plug.
 *
 * <p>The state is in the guest's RAM, at {@link Layout#SPARE_MEMORY}:
 *
 * <pre>
 * 0 address of _totalram_pages   8 address of vm_zone_stat[NR_FREE_PAGES]   16 MiB added
 * 24 end of the plugged RAM; 0 in the machines of 0.5.0, whose slots do not announce it
 * </pre>
 */
public final class SpareMemory implements BusDevice {
    /** Number of ports. */
    public static final int PORTS = 8;

    /** Offset of the second port. */
    public static final int ROOM = 4;

    private static final long TOTAL = Layout.SPARE_MEMORY;
    private static final long FREE = TOTAL + 8;
    private static final long ADDED = TOTAL + 16;
    private static final long PLUGGED = TOTAL + 24;
    private static final long PAGES_PER_MIB = 256;

    private final GuestMemory memory;

    /** Creates the device. */
    public SpareMemory(GuestMemory memory) {
        this.memory = memory;
    }

    /** Records where a kernel that has just been loaded has its counters. */
    static void locate(ElfKernel kernel, GuestMemory memory) {
        if (memory.bootBytes() < memory.ramBytes() && kernel.is64()) {
            KernelSymbols symbols = new KernelSymbols(memory, kernel.segments().getFirst());
            memory.write64(TOTAL, symbols.find("_totalram_pages"));
            memory.write64(FREE, symbols.find("vm_zone_stat"));
            memory.write64(ADDED, 0);
            memory.write64(PLUGGED, memory.bootEnd());
        }
    }

    /** Announces the RAM that a restored guest has plugged; before it runs. */
    public void announcePlugged() {
        long end = memory.read64(PLUGGED);
        memory.plugUpTo(end == 0 ? Long.MAX_VALUE : end);
    }

    @Override
    public long read(long offset, int size) {
        if (offset >= ROOM) {
            return Math.min(UsableMemory.roomBytes() >> 20, 0xffff_ffffL);
        }
        return isCounter(memory.read64(TOTAL)) && isCounter(memory.read64(FREE))
                ? memory.ramBytes() >> 20
                : 0;
    }

    @Override
    public synchronized void write(long offset, int size, long value) {
        if (offset >= ROOM) {
            long end = memory.read64(PLUGGED);
            memory.write64(PLUGGED, end == 0 ? 0 : Math.max(end, value << 20));
            announcePlugged();
            return;
        }
        long total = memory.read64(TOTAL);
        long free = memory.read64(FREE);
        if (isCounter(total) && isCounter(free)) {
            long pages = (value - memory.read64(ADDED)) * PAGES_PER_MIB;
            memory.write64(ADDED, value);
            memory.add64(total, pages);
            memory.add64(free, pages);
        }
    }

    /** Returns the guest's free memory, without what is not plugged; -1 if that is unknown. */
    public long freeBytes() {
        long free = memory.read64(FREE);
        return isCounter(free)
                ? Math.max((memory.read64(free) / PAGES_PER_MIB - memory.read64(ADDED)) << 20, 0)
                : -1;
    }

    private boolean isCounter(long address) {
        return address > 0 && address % Long.BYTES == 0 && memory.isRam(address, Long.BYTES);
    }
}
