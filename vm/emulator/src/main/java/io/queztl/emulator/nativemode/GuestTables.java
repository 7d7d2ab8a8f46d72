package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.emulator.mmu.RemotePages;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.memory.SecondStage;
import io.queztl.machine.node.PageAccess;

/**
 * Reads the guest's 4-level page tables for what user mode may do without any side effect (SDM
 * volume 3, 4.5). A page whose accessed bit is clear counts as absent, and one whose dirty bit is
 * clear as read-only, so that the interpreter sets these bits.
 */
final class GuestTables {
    /** The bits of what {@link #page} returns, as in a page-table entry. */
    static final long ADDRESS = (1L << CpuModel.PHYSICAL_BITS) - 1 & -4096L;

    static final long PRESENT = 1, WRITABLE = 2, DIRTY = 1 << 6, NO_EXECUTE = 1L << 63;

    static final int ENTRIES = 512;

    private static final long USER = 4, ACCESSED = 1 << 5, LARGE = 1 << 7, GLOBAL = 1 << 8;

    private static final long RESERVED = (1L << 52) - (1L << CpuModel.PHYSICAL_BITS);
    private static final long USABLE = PRESENT | USER | ACCESSED;
    private static final int TOP_SHIFT = 39, GIB_SHIFT = 30, DIRECTORY_SHIFT = 21;
    private static final long CR4_PKE = 1 << 22;

    private static final RawMemory HOST = RawMemory.HOST;

    private final Cpu c;
    private final SecondStage stage;
    private final long host;

    /** The host's address of the table that {@link #seek} has found, or 0. */
    private long table;

    /** The first page of the large page that it has found, or 0. */
    private long large;

    private boolean huge;

    /** What the entries above the table deny: {@link #WRITABLE} and {@link #NO_EXECUTE}. */
    private long denied;

    GuestTables(Cpu c) {
        this.c = c;
        stage = c.shared.memory.secondStage();
        host = c.shared.memory.ram().address();
    }

    private long read(long entryAbove, long linear, int shift) {
        long page = stage.ramPage(entryAbove & ADDRESS);
        return page < 0 ? 0 : entry(page, (int) (linear >>> shift) & ENTRIES - 1);
    }

    private long entry(long page, int index) {
        if (c.remote instanceof RemotePages remote) {
            remote.need(page, false, PageAccess.NO_ADDRESS);
        }
        return HOST.getLong(host + page + 8L * index);
    }

    /** Whether the guest has mapped anything in the GiB that holds an address. */
    boolean usesGib(long linear) {
        long top = read(c.cr3, linear, TOP_SHIFT);
        return (top & PRESENT) != 0 && (read(top, linear, GIB_SHIFT) & PRESENT) != 0;
    }

    /** Whether an address space has nothing where Linux puts the stack: its process has exited. */
    boolean isDismantled(long root) {
        // This is only a hint, so an outdated copy of another node's page will do.
        long page = stage.ramPage(root);
        return page < 0
                || (HOST.getLong(host + page + (StubLayout.END >>> TOP_SHIFT & ENTRIES - 1) * 8)
                                & PRESENT)
                        == 0;
    }

    /** Selects the 2 MiB around an address for {@link #page}. */
    void seek(long linear) {
        table = 0;
        large = 0;
        denied = 0;
        long entry = c.cr3;
        for (int shift = TOP_SHIFT; shift >= DIRECTORY_SHIFT; shift -= 9) {
            entry = read(entry, linear, shift);
            if ((entry & (USABLE | RESERVED)) != USABLE) {
                return;
            }
            if ((entry & LARGE) != 0) {
                huge = shift == GIB_SHIFT;
                long offsets = (1L << shift) - 1;
                long first =
                        shift == TOP_SHIFT || (entry & offsets & -8192L) != 0 ? 0 : leaf(entry);
                large =
                        first == 0
                                ? 0
                                : first & ~(offsets & ADDRESS)
                                        | linear & offsets & -1L << DIRECTORY_SHIFT;
                return;
            }
            denied |= (entry ^ WRITABLE) & (WRITABLE | NO_EXECUTE);
        }
        long page = stage.ramPage(entry & ADDRESS);
        table = page < 0 ? 0 : host + page;
    }

    /** Returns the guest-physical page at an address if user mode may write to it, else -1. */
    long writablePage(long linear) {
        seek(linear);
        long page = page(ShadowTable.index(linear));
        return (page & WRITABLE) == 0 ? -1 : page & ADDRESS;
    }

    /** The first page if the selected addresses are in a large one, else 0. */
    long large() {
        return large;
    }

    /** Whether the selected addresses are in a page of 1 GiB. */
    boolean isHuge() {
        return large != 0 && huge;
    }

    /** Returns address and rights of one of the selected pages, or 0 if it is not usable. */
    long page(int index) {
        if (table != 0) {
            return leaf(entry(table - host, index));
        }
        return large == 0 ? 0 : large + (long) index * StubLayout.PAGE;
    }

    private long leaf(long entry) {
        // A global page would outlive the flushes that a shadow space sees.
        if ((entry & (USABLE | RESERVED | GLOBAL)) != USABLE) {
            return 0;
        }
        int key = (c.cr4 & CR4_PKE) == 0 ? 0 : c.mem.keyRights(entry);
        if ((key & 1) != 0) {
            return 0;
        }
        long writable = key == 0 && (entry & DIRTY) != 0 ? WRITABLE & ~denied : 0;
        return entry & (ADDRESS | PRESENT | DIRTY | NO_EXECUTE | writable) | denied & NO_EXECUTE;
    }
}
