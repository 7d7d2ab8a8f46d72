package io.queztl.emulator.machinecode;

import io.queztl.emulator.mmu.RawMemory;
import io.queztl.linux.Mmap;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * A byte for each guest-physical page of RAM, outside the heap, which tells a {@link Refill}
 * whether the page may have {@link SecondStage#CODE}. A byte is set after that bit, and cleared
 * before it.
 */
public final class CodePageMap {
    private final MemorySegment bytes;

    /** Creates it with no page marked. */
    public CodePageMap(GuestMemory memory) {
        RamRegion last = memory.regions().getLast();
        long pages = (last.guestPhysical() + last.bytes()) / SecondStage.PAGE_SIZE;
        bytes = Mmap.anonymous(pages, Mmap.PROT_READ | Mmap.PROT_WRITE, Arena.ofAuto());
    }

    long address() {
        return bytes.address();
    }

    /** Marks or unmarks a page; one that is not RAM is ignored. */
    public void mark(long physical, boolean code) {
        if (physical >>> 12 < bytes.byteSize()) {
            RawMemory.HOST.putByte(bytes.address() + (physical >>> 12), (byte) (code ? 1 : 0));
        }
    }
}
