package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.machine.cpu.CpuModel;
import java.util.Arrays;
import java.util.Objects;

/**
 * The page tables that a hypervisor in the guest has for a guest of its own (APM volume 2, 15.25):
 * they lead from what that takes for physical addresses to ours. Each access goes through them as
 * one of user mode; those to the guest's own page tables as writes.
 */
public final class NestedPages {
    private static final int P = 1, W = 2, U = 4, A = 1 << 5, D = 1 << 6, PS = 1 << 7;
    private static final long NX = 1L << 63;
    private static final long ADDRESS = (1L << CpuModel.PHYSICAL_BITS) - 1 & Mmu.PAGE;
    private static final long RESERVED = (1L << 52) - (1L << CpuModel.PHYSICAL_BITS);

    private static final int ERROR_P = 1, ERROR_W = 2, ERROR_U = 4;
    private static final int ERROR_RESERVED = 8, ERROR_FETCH = 16;

    /** What the access was for. */
    private static final long FINAL = 1L << 32, TABLE = 1L << 33;

    /** Pages that were found lately. */
    private static final int KNOWN = 1024;

    /** Beside the page: it may be written, and is marked so; code there may run. */
    private static final int WRITABLE = 1, EXECUTABLE = 2;

    private static final long NONE = -1;

    private final Cpu c;
    private final PageWalker memory;
    private final Tables tables;
    private final long[] guest = new long[KNOWN];
    private final long[] ours = new long[KNOWN];

    /**
     * Where they are.
     *
     * @param root address of the first table
     * @param levels how many there are
     * @param nxe whether pages can be closed to code
     * @param asid number of the guest
     */
    public record Tables(long root, int levels, boolean nxe, int asid) {}

    NestedPages(Cpu c, Tables tables) {
        this.c = c;
        this.memory = new PageWalker(c);
        this.tables = tables;
        Arrays.fill(guest, NONE);
    }

    Tables tables() {
        return tables;
    }

    /**
     * Translates a nested guest's physical address to one of ours.
     *
     * @param access as defined by {@link PageWalker}
     * @param table whether the access is to the guest's page tables
     * @param probing return -1 for an unmapped address, and change nothing
     */
    long translate(long physical, int access, boolean table, boolean probing) {
        long page = physical & Mmu.PAGE;
        int x = (int) (physical >>> 12) & KNOWN - 1;
        int needed =
                access == PageWalker.WRITE ? WRITABLE : access == PageWalker.FETCH ? EXECUTABLE : 0;
        if (guest[x] == page && (ours[x] & needed) == needed) {
            return ours[x] & Mmu.PAGE | physical & ~Mmu.PAGE;
        }
        long found = walk(physical, access, table, probing);
        if (found == -1) {
            return -1;
        }
        if (!probing) {
            guest[x] = page;
            ours[x] = found;
        }
        return found & Mmu.PAGE | physical & ~Mmu.PAGE;
    }

    private long walk(long physical, int access, boolean table, boolean probing) {
        long at = tables.root & ADDRESS;
        boolean nxe = tables.nxe;
        boolean writable = true;
        boolean executable = true;
        for (int level = tables.levels; ; level--) {
            int shift = 12 + 9 * (level - 1);
            long address = at + (physical >>> shift & 511) * 8;
            long entry = memory.entry(address);
            while (true) {
                boolean leaf = level == 1 || (entry & PS) != 0 && level <= 3;
                long bad = entry & (RESERVED | (nxe ? 0 : NX) | (level > 3 ? PS : 0));
                if (leaf && level > 1) {
                    bad |= entry & (1L << shift) - 1 & ~0x1fffL;
                }
                boolean mayWrite = writable && (entry & W) != 0;
                boolean mayRun = executable && (entry & NX) == 0;
                int error = 0;
                if ((entry & P) == 0) {
                    error = ERROR_U;
                } else if (bad != 0) {
                    error = ERROR_U | ERROR_P | ERROR_RESERVED;
                } else if ((entry & U) == 0
                        || leaf && access == PageWalker.WRITE && !mayWrite
                        || leaf && access == PageWalker.FETCH && !mayRun) {
                    error = ERROR_U | ERROR_P;
                }
                if (error != 0) {
                    if (probing) {
                        return -1;
                    }
                    error |= access == PageWalker.WRITE ? ERROR_W : 0;
                    error |= access == PageWalker.FETCH ? ERROR_FETCH : 0;
                    throw fault(error | (table ? TABLE : FINAL), physical);
                }
                long wanted = entry | A | (leaf && access == PageWalker.WRITE ? D : 0);
                if (wanted != entry && !probing) {
                    long seen = memory.swapEntry(address, entry, wanted);
                    if (seen != entry) {
                        entry = seen;
                        continue;
                    }
                    entry = wanted;
                }
                if (leaf) {
                    long offset = (1L << shift) - 1;
                    long page = entry & ADDRESS & ~offset | physical & offset & Mmu.PAGE;
                    return page
                            | (mayWrite && (entry & D) != 0 ? WRITABLE : 0)
                            | (mayRun ? EXECUTABLE : 0);
                }
                writable = mayWrite;
                executable = mayRun;
                at = entry & ADDRESS;
                break;
            }
        }
    }

    private GuestException fault(long error, long physical) {
        return Objects.requireNonNull(c.guest).nestedFault(c, error, physical);
    }
}
