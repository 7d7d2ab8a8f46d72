package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;

/**
 * Where KVM notes written pages in place of a bitmap: a ring for each vCPU, so that finding them
 * takes as long as they are many, however large the memory is. {@link MemorySlots} guards it.
 *
 * <pre>
 * kvm_dirty_gfn   0 flags   4 slot   8 page in the slot
 * </pre>
 */
final class DirtyRings {
    private static final int ENTRY = 16, DIRTY = 1, RESET = 2;

    /** Where a ring is in the file of its vCPU. */
    private static final long START = 64L * SecondStage.PAGE_SIZE;

    /** KVM keeps up to 576 free for what is still to come when it has said that a ring is full. */
    private static final int FEWEST = 1024;

    private static final int PAGES_AN_ENTRY = 256;
    private static final VarHandle FLAGS = JAVA_INT.varHandle();

    /** Receives each written page. */
    interface Written {
        void page(int slot, long number);
    }

    private static final class Ring {
        final MemorySegment entries;
        int next;

        Ring(MemorySegment entries) {
            this.entries = entries;
        }
    }

    private final DeviceFile vm;
    private final int entries;
    private final List<Ring> rings = new ArrayList<>();

    /** Slot and page of what was taken from one ring. */
    private final int[] slots;

    private final long[] pages;

    /**
     * Enables dirty rings for a VM that has no vCPUs yet.
     *
     * @param mostBytes the largest ring that KVM allows
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    DirtyRings(DeviceFile vm, int mostBytes, long ramBytes) {
        this.vm = vm;
        long wanted = Long.highestOneBit(ramBytes / SecondStage.PAGE_SIZE / PAGES_AN_ENTRY);
        entries = Math.clamp(wanted, FEWEST, mostBytes / ENTRY);
        slots = new int[entries];
        pages = new long[entries];
        Capability.enable(vm, Capability.DIRTY_LOG_RING, (long) entries * ENTRY);
    }

    /** Maps that of a vCPU. */
    void add(DeviceFile vcpu, Arena arena) {
        rings.add(new Ring(vcpu.map(START + (long) entries * ENTRY, arena).asSlice(START)));
    }

    /**
     * Drains all rings. A page is reported only once KVM tracks it again; otherwise it could be
     * copied before a write that goes unrecorded.
     */
    void take(Written written) {
        for (Ring ring : rings) {
            int count = 0;
            for (; count < entries; count++) {
                long at = (long) ring.next * ENTRY;
                if ((int) FLAGS.getAcquire(ring.entries, at) != DIRTY) {
                    break;
                }
                slots[count] = ring.entries.get(JAVA_INT, at + 4);
                pages[count] = ring.entries.get(JAVA_LONG, at + 8);
                FLAGS.setRelease(ring.entries, at, RESET);
                ring.next = ring.next + 1 & entries - 1;
            }
            // A signal can end the request early, and then it says how far it has come.
            for (int left = count; left > 0; ) {
                left -= Math.max(1, Request.RESET_DIRTY_RINGS.on(vm, 0));
            }
            for (int n = 0; n < count; n++) {
                written.page(slots[n], pages[n]);
            }
        }
    }
}
