package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.BarMapper;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Guest memory as KVM knows it: slots, each a run of guest-physical pages with memory of this
 * process behind it. What KVM notes of written pages goes into {@link SecondStage#DIRTY}.
 */
final class MemorySlots implements BarMapper {
    private static final int LOG_DIRTY_PAGES = 1, READONLY = 2;
    private static final long PAGE = SecondStage.PAGE_SIZE;
    private static final long ROM_END = 1L << 32;

    /** What a chipset may hide under ROM; a slot of its own, so that the rest of RAM stays. */
    private static final long SHADOW = 0xc_0000, SHADOW_END = 0x10_0000;

    /** Slots of RAM end at multiples of this, so that a guest cannot ask for many. */
    private static final long STEP = 1L << 30;

    private record Slot(int number, long start, long bytes, long ramOffset, boolean readOnly) {
        long end() {
            return start + bytes;
        }
    }

    private final DeviceFile vm;
    private final GuestMemory memory;
    private final @Nullable DirtyRings rings;

    // guarded by this
    private final List<Slot> slots = new ArrayList<>();
    private final BitSet numbers = new BitSet();
    private boolean logging;

    /** The RAM below this address has slots. */
    private long ramEnd;

    /** The numbers of the slots with a host device's memory, by their addresses. */
    private final Map<Long, Integer> devices = new HashMap<>();

    /**
     * Gives KVM the memory that the guest boots with.
     *
     * @param rings null if it notes written pages in a bitmap for each slot
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    MemorySlots(DeviceFile vm, GuestMemory memory, @Nullable DirtyRings rings) {
        this.rings = rings;
        this.vm = vm;
        this.memory = memory;
        long rom = memory.rom().byteSize();
        if (rom != 0 && memory.bootEnd() > SHADOW_END) {
            add(0, SHADOW, 0, false);
            add(SHADOW, SHADOW_END - SHADOW, SHADOW, false);
            ramEnd = SHADOW_END;
        }
        plugUpTo(memory.bootEnd());
        if (rom != 0) {
            add(ROM_END - rom, rom, memory.ramBytes(), true);
        }
    }

    /**
     * Gives KVM the RAM below an address. Without its TDP MMU, as in Linux 5.15, it allocates eight
     * bytes for each page of a slot at once, so spare RAM has no slot.
     */
    synchronized void plugUpTo(long address) {
        for (RamRegion r : memory.regions()) {
            long start = Math.max(ramEnd, r.guestPhysical());
            long last = r.guestPhysical() + r.bytes();
            if (start < Math.min(address, last)) {
                long end = Math.min((Math.min(address, last) + STEP - 1) & -STEP, last);
                add(start, end - start, r.ramOffset() + start - r.guestPhysical(), false);
                ramEnd = end;
            }
        }
    }

    private void add(long start, long bytes, long ramOffset, boolean readOnly) {
        int number = numbers.nextClearBit(0);
        Slot slot = new Slot(number, start, bytes, ramOffset, readOnly);
        set(slot, bytes);
        numbers.set(number);
        slots.add(slot);
    }

    /** Makes the slot, gives it other flags, or with no bytes removes it. */
    private void set(Slot slot, long bytes) {
        int flags = slot.readOnly ? READONLY : logging ? LOG_DIRTY_PAGES : 0;
        set(slot.number, flags, slot.start, bytes, memory.ram().address() + slot.ramOffset);
    }

    private void set(int number, int flags, long start, long bytes, long hostAddress) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment region = local.allocate(Request.SET_USER_MEMORY_REGION.bytes, 8);
            region.set(JAVA_INT, 0, number);
            region.set(JAVA_INT, 4, flags);
            region.set(JAVA_LONG, 8, start);
            region.set(JAVA_LONG, 16, bytes);
            region.set(JAVA_LONG, 24, hostAddress);
            Request.SET_USER_MEMORY_REGION.on(vm, region);
        }
    }

    @Override
    public synchronized boolean map(long guestPhysical, MemorySegment pages) {
        if (guestPhysical < SHADOW_END) {
            return false; // the chipset may put RAM there again
        }
        int number = numbers.nextClearBit(0);
        try {
            set(number, 0, guestPhysical, pages.byteSize(), pages.address());
        } catch (LinuxException e) {
            return false; // the guest has put it over other memory
        }
        numbers.set(number);
        devices.put(guestPhysical, number);
        return true;
    }

    @Override
    public synchronized void unmap(long guestPhysical) {
        if (devices.remove(guestPhysical) instanceof Integer number) {
            set(number, 0, guestPhysical, 0, 0);
            numbers.clear(number);
        }
    }

    /**
     * Looks anew at what is behind pages. No vCPU may run meanwhile: for a moment nothing is there.
     */
    synchronized void remapped(long start, long bytes) {
        long end = start + bytes;
        gatherRings();
        for (Slot slot : List.copyOf(slots)) {
            if (slot.start < end && start < slot.end()) {
                gatherBitmap(slot);
                set(slot, 0);
                slots.remove(slot);
                numbers.clear(slot.number);
                if (slot.start < start) {
                    add(slot.start, start - slot.start, slot.ramOffset, slot.readOnly);
                }
                if (slot.end() > end) {
                    long offset = slot.ramOffset + end - slot.start;
                    add(end, slot.end() - end, offset, slot.readOnly);
                }
            }
        }
        for (long at = start; at < end; ) {
            at = addRun(at, end);
        }
    }

    /** Adds a slot for the pages from {@code start} on that belong together; returns their end. */
    private long addRun(long start, long limit) {
        SecondStage stage = memory.secondStage();
        long ramOffset = stage.ramPage(start);
        int readOnly = stage.state(start) & SecondStage.READ_ONLY;
        long end = start;
        do {
            end += PAGE;
        } while (end < limit
                && stage.ramPage(end) == (ramOffset < 0 ? -1 : ramOffset + end - start)
                && (stage.state(end) & SecondStage.READ_ONLY) == readOnly);
        if (ramOffset >= 0) {
            add(start, end - start, ramOffset, readOnly != 0);
        }
        return end;
    }

    /** Has KVM note written pages from now on, or no longer. */
    synchronized void log(boolean on) {
        if (logging != on) {
            logging = on;
            slots.stream().filter(slot -> !slot.readOnly).forEach(slot -> set(slot, slot.bytes));
            gatherRings();
        } else if (on) {
            gather();
        }
    }

    /** Marks the pages as dirty that were written since the last call. */
    synchronized void gather() {
        gatherRings();
        slots.forEach(this::gatherBitmap);
    }

    boolean hasRings() {
        return rings != null;
    }

    private void gatherRings() {
        if (rings != null) {
            rings.take(this::written);
        }
    }

    private void written(int number, long page) {
        for (Slot slot : slots) {
            if (logging && slot.number == number && page < slot.bytes / PAGE) {
                memory.secondStage().set(slot.start + page * PAGE, SecondStage.DIRTY);
            }
        }
    }

    private void gatherBitmap(Slot slot) {
        if (!logging || slot.readOnly || rings != null) {
            return;
        }
        long words = (slot.bytes / PAGE + Long.SIZE - 1) / Long.SIZE;
        try (Arena local = Arena.ofConfined()) {
            MemorySegment bitmap = local.allocate(words * Long.BYTES, 8);
            MemorySegment log = local.allocate(Request.GET_DIRTY_LOG.bytes, 8);
            log.set(JAVA_INT, 0, slot.number);
            log.set(JAVA_LONG, 8, bitmap.address());
            Request.GET_DIRTY_LOG.on(vm, log);
            for (long word = 0; word < words; word++) {
                long bits = bitmap.getAtIndex(JAVA_LONG, word);
                for (; bits != 0; bits &= bits - 1) {
                    long page = word * Long.SIZE + Long.numberOfTrailingZeros(bits);
                    memory.secondStage().set(slot.start + page * PAGE, SecondStage.DIRTY);
                }
            }
        }
    }
}
