package io.queztl.emulator.nativemode;

/**
 * All that a sandboxed process has mapped besides the guest's pages:
 *
 * <pre>
 *   BASE      4 KiB  read, execute  the {@link Stub}'s code and constants
 *   INPUT     4 KiB  read           the registers with which guest code starts
 *   ORDERS   12 KiB  read           system calls for the mapper, 32 bytes each
 *   STACK    32 KiB  read, write    signal frames: the registers with which guest code has stopped
 * </pre>
 *
 * <p>All of it is in the control file, which the VM's process maps writable: first the stub, then
 * one slot with the other three parts for each process.
 */
final class StubLayout {
    static final int PAGE = 4096;

    /**
     * Between where Linux puts programs and where it puts libraries, and outside the ranges that
     * sanitizers, ZGC and V8 choose. An address space that uses this GiB stays in the translator.
     */
    static final long BASE = 0x6b3d_5c1e_0000L;

    /** The end of the addresses that a process can map. */
    static final long END = 0x7fff_ffff_f000L;

    /** Offsets in a slot. */
    static final int INPUT = 0, ORDERS = PAGE, STACK = 4 * PAGE, SLOT_BYTES = 12 * PAGE;

    /** How many {@link PatchedPages} follow each slot in the control file. */
    static final int COPIES = 32;

    /** Where a process has its slot. */
    static final long SLOT = BASE + PAGE;

    /**
     * Offsets in INPUT, in the order in which the stub pops them: flags for the stub itself, 16
     * general registers, and the frame of IRETQ.
     */
    static final int STUB_FLAGS = 0,
            REGISTERS = 8,
            RIP = 136,
            CS = 144,
            FLAGS = 152,
            RSP = 160,
            SS = 168;

    /** Further offsets in INPUT. The vector state is in the standard form of XSAVE. */
    static final int FS_BASE = 176, GS_BASE = 184, VECTORS = 256;

    /**
     * Offsets in INPUT for {@link TimeReads}: the TSC's offset from the host's clock, and
     * IA32_TSC_AUX.
     */
    static final int TSC_OFFSET = 192, TSC_AUX = 200;

    /** In INPUT: pairs of an instruction's address and its length, for {@link TimeReads}. */
    static final int TIME_SITES = 1152, TIME_SITE_COUNT = 4;

    /** In INPUT: how often the executor looks at {@link #TURN} before it blocks in a report. */
    static final int POLLS = 1280;

    /** In INPUT: 1 if the stub may answer {@link ClockCalls}, and the addresses behind them. */
    static final int CLOCK_KNOWN = 204, CLOCK_RETURNS = 1344, CLOCK_SITE_COUNT = 16;

    /** In STACK: seven words for one such call. */
    static final int CLOCK_SCRATCH = STACK + 128;

    /** In STACK: whose turn it is, and the three values of a report that is no system call. */
    static final int TURN = STACK + 64, POSTED = TURN + 8;

    /**
     * Values of {@link #TURN}: the executor blocks, is to run guest code, or has stopped and polls.
     */
    static final int BLOCKS = 0, RUNS = 1, STOPPED = 2;

    /** The lowest word of STACK counts the reads that the stub has answered. */
    static final int TIME_READS = STACK;

    /** Offsets in an order. The number 0 ends the list; rights and file have 16 bits. */
    static final int NUMBER = 0,
            RIGHTS = 4,
            FILE = 6,
            ADDRESS = 8,
            LENGTH = 16,
            OFFSET = 24,
            ORDER_BYTES = 32;

    static final int MAX_ORDERS = (STACK - ORDERS) / ORDER_BYTES - 1;

    /** The file descriptors of guest RAM and of the control file. */
    static final int RAM_FILE = 0, CONTROL_FILE = 1;

    /** Selectors of Linux's user mode, which host and guest must have in common. */
    static final int USER_CODE = 0x33, USER_STACK = 0x2b;

    private StubLayout() {}

    /** Returns the offset of a slot in the control file. */
    static long slotOffset(int number) {
        return PAGE + (long) number * (SLOT_BYTES + COPIES * PAGE);
    }
}
