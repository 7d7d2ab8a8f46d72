package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.mmu.Mmu;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The copies that stand in for hot pages with {@link SensitiveInstructions} in one sandboxed
 * process. They have INT3 in place of those instructions, so the rest of such a page runs natively.
 * The page with {@link ClockCalls} gets a copy too.
 *
 * <p>A program must not read a copy. So a host without protection keys has copies only of code that
 * is known not to be read: the vDSO's clock, and {@link HotSpotCode}.
 */
final class PatchedPages {
    private static final byte INT3 = (byte) 0xCC;

    /** Whether any program gets copies; with the property, it can then read them. */
    static final boolean FOR_ALL =
            Boolean.getBoolean("queztl.cpu.copies") || HostCode.hasExecuteOnlyPages();

    private record Copy(long address, BitSet traps, BooleanSupplier isCurrent) {}

    private final Cpu c;
    private final SandboxProcess process;
    private final SensitiveInstructions sensitive;

    /** Removes the mapping of a copy, if its address still has it. */
    private final LongConsumer unmap;

    private final @Nullable Copy[] copies = new Copy[StubLayout.COPIES];

    /** How many copies were made; the oldest is replaced. */
    private int made;

    private boolean isHotSpot;

    PatchedPages(
            Cpu c, SandboxProcess process, SensitiveInstructions sensitive, LongConsumer unmap) {
        this.c = c;
        this.process = process;
        this.sensitive = sensitive;
        this.unmap = unmap;
    }

    void clear() {
        Arrays.fill(copies, null);
        made = 0;
        isHotSpot = false;
        process.clock.clear();
    }

    /** Orders a copy of a page to be mapped; false if the page cannot be patched. */
    boolean add(long address, long physical) {
        BooleanSupplier isCurrent = c.shared.codeCache.unchanged(c, physical, true);
        long ramOffset = c.shared.memory.secondStage().ramPage(physical);
        byte[] original = read(physical);
        byte[] content = original.clone();
        BitSet traps = sensitive.traps(address, ramOffset, content);
        if (traps == null || !(FOR_ALL || isUnread(original, ramOffset))) {
            return false;
        }
        for (int at = traps.nextSetBit(0); at >= 0; at = traps.nextSetBit(at + 1)) {
            content[at] = INT3;
        }
        process.clock.patch(address, original, content);
        int number = find(address);
        if (number < 0) {
            number = made++ % copies.length;
            drop(number);
        }
        copies[number] = new Copy(address, traps, isCurrent);
        process.mapCopy(address, number, content);
        return true;
    }

    private boolean isUnread(byte[] page, long ramOffset) {
        if (HotSpotCode.detectsCpu(page)) {
            isHotSpot = true;
            return true;
        }
        return ClockCalls.areIn(page)
                || (isHotSpot && HotSpotCode.areFences(page, sensitive.offsets(ramOffset)));
    }

    /** Whether a copy of a page would have one of the {@link ClockCalls} at an offset. */
    boolean hasClockCall(long physical, int offset) {
        return ClockCalls.isAt(read(physical), offset);
    }

    private byte[] read(long physical) {
        long ramOffset = c.shared.memory.secondStage().ramPage(physical);
        return c.shared
                .memory
                .ram()
                .asSlice(ramOffset, StubLayout.PAGE)
                .toArray(ValueLayout.JAVA_BYTE);
    }

    private int find(long linear) {
        for (int n = 0; n < Math.min(made, copies.length); n++) {
            Copy copy = copies[n];
            if (copy != null && copy.address == (linear & Mmu.PAGE)) {
                return n;
            }
        }
        return -1;
    }

    /** Whether the last copy of a page has INT3 in place of the byte at an address. */
    boolean traps(long linear) {
        int number = find(linear);
        Copy copy = number < 0 ? null : copies[number];
        return copy != null && copy.traps.get((int) (linear & ~Mmu.PAGE));
    }

    /** Drops the copies of pages that have been written. */
    void dropOutdated() {
        for (int n = 0; n < Math.min(made, copies.length); n++) {
            Copy copy = copies[n];
            if (copy != null && !copy.isCurrent.getAsBoolean()) {
                drop(n);
            }
        }
    }

    private void drop(int number) {
        Copy copy = copies[number];
        if (copy != null) {
            copies[number] = null;
            unmap.accept(copy.address);
        }
    }
}
