package io.queztl.emulator.mmu;

import io.queztl.emulator.machinecode.Frame;
import java.util.function.Consumer;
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

    final Tlb[] reads = new Tlb[4];
    final Tlb[] writes = new Tlb[4];

    /** Of user mode, of the others. */
    final Tlb[] fetches = new Tlb[2];

    /** By context, what machine code of the host knows; none for alignment checks. */
    final @Nullable Frame[] frames = new Frame[4];

    /**
     * @param hostCode whether hot code becomes machine code of the host
     * @param host where RAM begins in the host's memory
     */
    Translations(boolean hostCode, long host) {
        if (hostCode) {
            System.arraycopy(Frame.ofVcpu(), 0, frames, 0, USER_ALIGNED);
        }
        for (int k = 0; k < USER_ALIGNED; k++) {
            Frame f = frames[k];
            long at = f == null ? 0 : f.address();
            reads[k] =
                    f == null
                            ? new Tlb()
                            : new Tlb(
                                    at + Frame.READ_TLB,
                                    at + Frame.READ_VICTIMS,
                                    host,
                                    Tlb.Copied.ALL);
            writes[k] =
                    f == null
                            ? new Tlb()
                            : new Tlb(
                                    at + Frame.WRITE_TLB,
                                    at + Frame.WRITE_VICTIMS,
                                    host,
                                    Tlb.Copied.ALL);
            if (k != SUPERVISOR) {
                Tlb.Copied pages = k == USER ? Tlb.Copied.LOWER : Tlb.Copied.GLOBAL_UPPER;
                fetches[k] = f == null ? new Tlb() : new Tlb(at + Frame.FETCH_TLB, 0, 0, pages);
            }
        }
        reads[USER_ALIGNED] = new Tlb();
        writes[USER_ALIGNED] = reads[USER_ALIGNED];
    }

    private void each(Consumer<Tlb> action) {
        for (int k = 0; k < USER_ALIGNED; k++) {
            action.accept(reads[k]);
            action.accept(writes[k]);
        }
        action.accept(fetches[0]);
        action.accept(fetches[1]);
    }

    private void eachFrame(Consumer<Frame> action) {
        for (Frame f : frames) {
            if (f != null) {
                action.accept(f);
            }
        }
    }

    /** Drops all, global ones too. */
    void flush() {
        each(Tlb::flush);
        eachFrame(Frame::forgetJumps);
    }

    /** Drops all that are not global. */
    void flushNonGlobal() {
        each(Tlb::flushNonGlobal);
        eachFrame(Frame::forgetLocalJumps);
    }

    /** Drops that of one page; a large one is cached as many pieces of 4 KiB, all of which go. */
    void flushPage(long linear) {
        boolean large = fetches[0].mayBeLarge(linear) || fetches[1].mayBeLarge(linear);
        each(t -> t.flushPage(linear));
        eachFrame(f -> {
            if (large) {
                f.forgetJumps();
            } else {
                f.forgetJumps(linear & Mmu.PAGE);
            }
        });
    }

    /** Drops those of writes, so that the first write to each page is noted again. */
    void flushWrites() {
        for (Tlb t : writes) {
            t.flush();
        }
    }

    /** Drops the write translations that map to a page of RAM, given by its offset. */
    void flushWrites(long page) {
        for (Tlb t : writes) {
            t.flushTarget(page);
        }
    }

    /** Forgets all machine code of the host. */
    void forgetHostCode() {
        eachFrame(f -> {
            f.forgetJumps();
            f.forgetCode();
        });
    }

    /** Makes machine code of the host leave soon; any thread. */
    void attend() {
        Frame f = frames[USER]; // all frames share this word
        if (f != null) {
            f.attend();
        }
    }
}
