package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.machinecode.CodePageMap;
import io.queztl.emulator.machinecode.Frame;
import io.queztl.emulator.machinecode.HostTlb;
import io.queztl.emulator.machinecode.LargePages;
import org.jspecify.annotations.Nullable;

/**
 * What a vCPU has found of one world's address spaces: a TLB of reads and one of writes for each
 * context in which rights differ, those of instruction fetches, and what machine code of the host
 * knows of them. A guest that is a hypervisor has another world for its guests.
 */
final class Translations {
    static final int USER = 0;
    static final int SUPERVISOR_SMAP = 1;
    static final int SUPERVISOR = 2;

    /** User mode with alignment checks: its TLBs stay empty, so that every access is looked at. */
    static final int USER_ALIGNED = 3;

    private static final int SMALL_PAGE = 12;

    final Tlb[] reads = new Tlb[4];
    final Tlb[] writes = new Tlb[4];

    /** Of user mode, of the others. */
    final Tlb[] fetches = new Tlb[2];

    /** By context, what machine code of the host knows; none for alignment checks. */
    final @Nullable Frame[] frames = new Frame[4];

    /** All TLBs but those for alignment checks; the same for machine code. */
    private final Tlb[] tlbs;

    private final HostTlb[] hostTlbs;

    /** The frames that there are. */
    private final Frame[] present;

    /** Where RAM begins in the host's memory. */
    private final long host;

    Translations(Shared shared) {
        host = shared.memory.ram().address();
        CodePageMap codePages = shared.codePages;
        present = codePages == null ? new Frame[0] : Frame.ofVcpu(shared.memory, codePages);
        System.arraycopy(present, 0, frames, 0, present.length);
        hostTlbs = new HostTlb[3 * present.length];
        for (int k = 0; k < USER_ALIGNED; k++) {
            Frame f = frames[k];
            reads[k] = f == null ? new Tlb() : mirrored(f, f.reads, k);
            writes[k] = f == null ? new Tlb() : mirrored(f, f.writes, k);
            if (k != SUPERVISOR) {
                fetches[k] = f == null ? new Tlb() : mirrored(f, f.fetches, k);
            }
            if (f != null) {
                hostTlbs[3 * k] = f.reads;
                hostTlbs[3 * k + 1] = f.writes;
                hostTlbs[3 * k + 2] = f.fetches;
            }
        }
        reads[USER_ALIGNED] = new Tlb();
        writes[USER_ALIGNED] = reads[USER_ALIGNED];
        tlbs =
                new Tlb[] {
                    reads[0],
                    reads[1],
                    reads[2],
                    writes[0],
                    writes[1],
                    writes[2],
                    fetches[0],
                    fetches[1]
                };
    }

    private Tlb mirrored(Frame frame, HostTlb copy, int context) {
        boolean code = copy == frame.fetches;
        Tlb tlb =
                new Tlb((tag, addend, global, pageShift) -> {
                    if (pageShift > SMALL_PAGE) {
                        frame.largePages.add(
                                tag, pageShift, code ? LargePages.CODE : LargePages.DATA);
                    }
                    if (!code) {
                        copy.set(tag, host + addend, global);
                    } else if (context == USER ? tag >= 0 : global && Frame.upper(tag)) {
                        copy.set(tag, addend, global);
                    } else {
                        // Only the frame's own method notes such code in a way that a flush finds.
                        copy.skip(tag);
                    }
                });
        copy.follow(tlb.pairs);
        return tlb;
    }

    /** Drops all, global ones too. */
    void flush() {
        for (Tlb t : tlbs) {
            t.flush();
        }
        flushMachineCode();
    }

    private void flushMachineCode() {
        for (HostTlb t : hostTlbs) {
            t.flush();
        }
        for (Frame f : present) {
            f.forgetJumps();
        }
    }

    /** Drops all that are not global. */
    void flushNonGlobal() {
        for (Tlb t : tlbs) {
            t.flushNonGlobal();
        }
        for (HostTlb t : hostTlbs) {
            t.flushNonGlobal();
        }
        for (Frame f : present) {
            f.forgetLocalJumps();
        }
    }

    /** Drops that of one page; a large one is cached as many pieces of 4 KiB, all of which go. */
    void flushPage(long linear) {
        for (Tlb t : tlbs) {
            t.flushPage(linear);
        }
        if (present.length == 0) {
            return;
        }
        LargePages marks = present[USER].largePages;
        if (marks.take(linear, true) != 0) {
            flushMachineCode();
            return;
        }
        int large = marks.take(linear, false);
        for (HostTlb t : hostTlbs) {
            if (large != 0) {
                t.flushLarge(linear);
            } else {
                t.flushPage(linear);
            }
        }
        for (Frame f : present) {
            if ((large & LargePages.CODE) != 0) {
                f.forgetJumps();
            } else {
                f.forgetJumps(linear & Mmu.PAGE);
            }
        }
    }

    /** Drops those of instruction fetches, and the jumps that machine code has found by them. */
    void flushFetches() {
        for (Tlb t : fetches) {
            t.flush();
        }
        for (Frame f : present) {
            f.fetches.flush();
            f.forgetJumps();
        }
    }

    /** Drops those of writes, so that the first write to each page is noted again. */
    void flushWrites() {
        for (Tlb t : writes) {
            t.flush();
        }
        for (Frame f : present) {
            f.writes.flush();
        }
    }

    /** Like {@link #flushWrites(long)}, for one of the hundreds of pages of a starting program. */
    void flushWritesToCode(long page) {
        for (int k = 0; k < present.length; k++) {
            if (present[k].writes.isSlowToSearch()) {
                writes[k].flush();
                present[k].writes.flush();
            }
        }
        flushWrites(page);
    }

    /** Drops the write translations that map to a page of RAM, given by its offset. */
    void flushWrites(long page) {
        for (Tlb t : writes) {
            t.flushTarget(page);
        }
        for (Frame f : present) {
            f.writes.flushTarget(host + page);
        }
    }

    /** Drops the translations of data accesses that map to a page of RAM, given by its offset. */
    void flushData(long page, boolean writesOnly) {
        flushWrites(page);
        if (!writesOnly) {
            for (int k = 0; k < USER_ALIGNED; k++) {
                reads[k].flushTarget(page);
            }
            for (Frame f : present) {
                f.reads.flushTarget(host + page);
            }
        }
    }

    /** Drops the translations of data accesses to the 4 KiB at a linear address. */
    void flushDataAt(long linear, boolean writesOnly) {
        for (int k = 0; k < USER_ALIGNED; k++) {
            writes[k].flushSlot(linear);
            if (!writesOnly) {
                reads[k].flushSlot(linear);
            }
        }
        for (Frame f : present) {
            f.writes.flushPage(linear);
            if (!writesOnly) {
                f.reads.flushPage(linear);
            }
        }
    }

    /** See {@link Mmu#refills}. */
    long[] refills() {
        long[] sums = new long[3];
        for (int n = 0; n < hostTlbs.length; n++) {
            sums[n % sums.length] += hostTlbs[n].refills();
        }
        return sums;
    }

    void useHugePages() {
        for (Frame f : present) {
            f.useHugePage();
        }
    }

    /** Forgets all machine code of the host. */
    void forgetHostCode() {
        for (Frame f : present) {
            f.forgetJumps();
            f.forgetCode();
        }
    }

    /** Makes machine code of the host leave soon; any thread. */
    void attend() {
        Frame f = frames[USER]; // all frames share this word
        if (f != null) {
            f.attend();
        }
    }
}
