package io.queztl.emulator.machinecode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The machine code's view of a vCPU in one context of its MMU: memory outside the JVM's heap that
 * {@code rsp} points to while the code runs.
 *
 * <pre>
 *    -64 KiB   room for the frames of signals
 *       -120   single values, in the red zone that signals leave alone, also while a call moves rsp
 *          0   rax, rcx, … r15
 *       0x80   ymm0 … ymm15
 *      0x280   x87 state, as FXSAVE has it; where its last instruction was
 *      0x500   counters; what a {@link Refill} needs to know of guest RAM
 *      0x580   marks of pages with breakpoints and watchpoints
 *      0x600   marks of {@link LargePages}
 *     0x1000   TLB of reads: 4,096 × (page, distance to it in the host)
 *    0x11000   TLB of writes
 *    0x21000   TLB of fetches: 4,096 × (page, distance to its guest-physical one)
 *    0x31000   code by linear address: 32,768 × (RIP, address of the code)
 *    0xB1000   code by physical address: 32,768 × 2 × (physical address, address of the code)
 *   0x1B1000   places in the first of the two that are filled
 *   0x1D1040   the further data of each {@link HostTlb}
 *   0x1F0000   recent return addresses by their low byte: 256 RIPs, then the addresses of their code
 * </pre>
 *
 * <p>Each vCPU has three, for what differs by context. What lies up to 4 KiB from {@code rsp} is
 * the same memory in all of them: code that changes the context only loads another {@code rsp}.
 *
 * <p>A jump between regions searches the first table of code, then by the TLB of fetches into the
 * second, then leaves. The second stays valid until the code itself is discarded: an invalidated
 * region redirects any vCPU that enters it.
 */
public final class Frame {
    static final int FLAGS = -16, BASE = -24, ATTENTION = -32, VECTORS = -28, COUNT = -40;
    static final int FS = -48, GS = -56, TEMPORARY = -64, TEMPORARY2 = -72, TARGET = -80;
    static final int EXIT = -88, START = -96, HOST_STACK = -104, MXCSR = -108, HOST_MXCSR = -112;

    /** RFLAGS without the arithmetic flags, and what CLI and STI may do: {@link #MAY_CLEAR}. */
    static final int SYSTEM_FLAGS = -116, INTERRUPTS = -120;

    /** IA32_KERNEL_GS_BASE. */
    static final int KERNEL_GS = 0x4F8;

    /**
     * Bits at {@link #INTERRUPTS}: CLI and STI are allowed; no interrupt waits for IF to be set;
     * CPL is 0; SYSCALL and SYSRET may go from frame to frame; {@link #TSC} is known; CR4 allows
     * RDFSBASE and its like, and RDPKRU; STAC and CLAC may go from frame to frame.
     */
    static final int MAY_CLEAR = 1, MAY_SET = 2, SUPERVISOR = 4, GATES = 8, TIME = 64;

    static final int BASES = 128, KEYS = 256, ACCESS = 512;

    /** Another: no hypervisor in the guest can intercept instructions. */
    static final int NOT_NESTED = 1024;

    /** More of them: what {@link Cpu#open} says of FS and GS. */
    static final int OPEN_FS = 1 << Cpu.FS, OPEN_GS = 1 << Cpu.GS;

    /**
     * Bits at {@link #VECTORS}: SSE instructions may run, AVX instructions, x87 and MMX
     * instructions. Their registers are the guest's then.
     */
    static final int SSE = 1, AVX = 2, X87 = 4;

    static final int YMM = 0x80;

    /** The x87 state, as FXSAVE writes it. */
    static final int X87_AREA = 0x280;

    /** The host's x87 control word. */
    static final int HOST_CONTROL = 0x484;

    /** RIP of the last x87 instruction that counts as one, and its last memory operand. */
    static final int X87_INSTRUCTION = 0x488, X87_DATA = 0x490;

    /**
     * Its opcode with {@link #X87_RAN}, or 0 if none has run since the state was loaded; then the
     * number of the last memory operand's segment plus 1, or 0 likewise. 16 bits each.
     */
    static final int X87_OPCODE = 0x498, X87_SEGMENT = 0x49A;

    static final int X87_RAN = 1 << 15;

    /**
     * In a part that jumps back to itself: the last x87 instruction of the round before, as {@link
     * HostRegion#x87} has it; else 0.
     */
    static final int X87_LOOP = 0x49C;

    /** The frame in which the code was left. */
    static final int CURRENT = 0x4A0;

    /** The frames: user mode, supervisor mode without access to user pages, and with it. */
    static final int USER_FRAME = 0x4A8, CLOSED_FRAME = 0x4B0, OPEN_FRAME = 0x4B8;

    /** Where SYSCALL goes; which flags it keeps: in RFLAGS, and as at {@link #FLAGS}. */
    static final int SYSTEM_TARGET = 0x4C0, KEPT_FLAGS = 0x4C8, KEPT_ARITHMETIC = 0x4CC;

    /** What changed CS and SS last since the code was entered: 0, or one of the next two. */
    static final int SWITCHED = 0x4D0;

    /** What to add to the host's clock to have the TSC; IA32_TSC_AUX. */
    static final int TSC = 0x4D8, TSC_AUX = 0x4E0;

    /** Selectors of the segment registers, 16 bits each; PKRU. */
    static final int SELECTORS = 0x4E4, PROTECTION_KEYS = 0x4F0;

    /**
     * Since the code was entered: {@link #COUNT} at each SYSCALL less that at each SYSRET;
     * SYSCALLs.
     */
    static final int USER_COUNT = 0x500, CALLS = 0x508;

    /** The guest-physical address of the page tables for a {@link Refill}, or {@link #NO_ROOT}. */
    static final int READ_ROOT = 0x510, WRITE_ROOT = 0x518;

    /** An address without RAM, at which each walk fails. */
    static final long NO_ROOT = 1L << 62;

    /**
     * Guest-physical addresses from {@code RAM_START} to {@code LOW_RAM_END} are offsets from
     * {@code HOST_RAM}; higher ones less {@code RAM_HOLE} are, up to {@code RAM_BYTES}.
     */
    static final int RAM_START = 0x520,
            LOW_RAM_END = 0x528,
            RAM_HOLE = 0x530,
            RAM_BYTES = 0x538,
            HOST_RAM = 0x540;

    /**
     * The address of {@link CodePageMap}'s bytes; the mask of the address in a page-table entry.
     */
    static final int CODE_PAGES = 0x548, ADDRESS_BITS = 0x550;

    /** The selector of SS after SYSCALL, 16 bits. */
    static final int SYSTEM_STACK = 0x558;

    /** GDTR. */
    static final int GDT_LIMIT = 0x55C, GDT_BASE = 0x560;

    /** CR2. */
    static final int FAULT_ADDRESS = 0x568;

    /** See {@link #takePauses}. */
    static final int PAUSES = 0x570;

    /** A byte for each value of a page number's low bits: a {@link Refill} fails unless it is 0. */
    static final int DEBUGGED_PAGES = 0x580, DEBUGGED_MARKS = 128;

    /** The two tables of {@link LargePages}. */
    static final int HUGE_PAGES = 0x600, LARGE_PAGES = 0x800;

    /** SYSCALL, SYSRET. */
    static final int CALLED = 1, RETURNED = 2;

    /** Offset of the TLB of reads. */
    static final int READ_TLB = 0x1000;

    /** Offset of the TLB of writes. */
    static final int WRITE_TLB = 0x11000;

    /** Offset of the TLB of fetches. */
    static final int FETCH_TLB = 0x21000;

    static final int JUMPS = 0x31000;

    /** Log2 of the places in each table of code. */
    private static final int PLACES = 15;

    static final int CODE = JUMPS + (16 << PLACES);

    static final int FILLED = CODE + (32 << PLACES);
    static final int MAX_FILLED = 1 << PLACES;

    /** How many places are noted at {@link #FILLED}: each when it was empty before. */
    static final int FILLED_COUNT = FILLED + 4 * MAX_FILLED;

    private static final int TLB_BLOCKS = FILLED_COUNT + 64;

    /** The table of returns, which each call of 64-bit code fills; see {@link Branches}. */
    static final int RETURN_SLOTS = 256,
            RETURN_RIPS = 0x1F0000,
            RETURN_CODE = RETURN_RIPS + 8 * RETURN_SLOTS;

    /**
     * All from {@link #READ_TLB} on is in one aligned piece of this size, which can be a huge page.
     */
    private static final int TABLES = 2 << 20;

    private static final int BELOW = 0x10000;
    private static final int PAGE = 4096;

    /** Turns a hash into the offset of a place: right by {@link #HASH_SHIFT}, then the mask. */
    static final int HASH_SHIFT = 32 - PLACES - 4, HASH_MASK = (1 << PLACES) - 1 << 4;

    /** Spreads addresses over the places. */
    static final int HASH = 0x9E3779B1;

    /**
     * The hash factor for physical addresses; with a shared factor, collisions would hit both
     * tables.
     */
    static final int PHYSICAL_HASH = 0x85EBCA6B;

    private static final RawMemory HOST = RawMemory.HOST;

    private static final AtomicInteger CREATED = new AtomicInteger();

    /** Tells it from the 63 frames before and after it. */
    final long bit = 1L << CREATED.getAndIncrement();

    private final MemorySegment memory;

    /** Of user mode: most of its code is in the lower half, the others' in the upper. */
    private final boolean user;

    /** Where {@code rsp} points. */
    final long address;

    /** Its TLBs. */
    public final HostTlb reads, writes, fetches;

    /** The same in all frames of a vCPU. */
    public final LargePages largePages;

    /** What the vector registers in machine code are good for: as at {@link #VECTORS}. */
    int vectorUse;

    /** Entries without vector instructions before the registers stay with the interpreter. */
    int patience;

    /** Code was noted that is in the other half, or in the upper but not in a global page. */
    private boolean unusual;

    /** Size of the code that was noted last, as {@link Cpu#codeSize}. */
    private int codeSize = 8;

    /** Those of the vCPU, this one among them. */
    private Frame[] all = {};

    /**
     * Creates a vCPU's empty frames: for user mode, for supervisor mode without access to user
     * pages, and with it. They live as long as they are referenced.
     */
    public static Frame[] ofVcpu(GuestMemory memory, CodePageMap codePages) {
        try (Memfd state = Memfd.create("queztl-vcpu", 2 * PAGE)) {
            Frame[] all = {
                new Frame(true, state), new Frame(false, state), new Frame(false, state)
            };
            for (int k = 0; k < all.length; k++) {
                all[k].all = all;
                HOST.putLong(all[0].address + USER_FRAME + 8 * k, all[k].address);
            }
            all[0].require(HostTlb.USER, 0);
            all[1].require(0, HostTlb.USER);
            all[2].require(0, 0);
            if (memory.hasUnseenWrites()) {
                for (Frame each : all) {
                    // No walk succeeds: the MMU checks each page of code that enters the TLB.
                    each.fetches.require(0, 0, HostTlb.PRESENT);
                }
            }
            all[0].describe(memory, codePages);
            return all;
        }
    }

    /** Sets which bits the page tables must have, and lack, for a refill of the TLBs of data. */
    private void require(int set, int clear) {
        reads.require(set, clear, HostTlb.KEYS);
        writes.require(set | HostTlb.WRITABLE | HostTlb.DIRTY, clear, HostTlb.KEYS);
        if (user) {
            fetches.require(HostTlb.USER, HostTlb.UPPER_HALF, HostTlb.NO_EXECUTE);
        } else {
            fetches.require(
                    HostTlb.IS_GLOBAL | HostTlb.UPPER_HALF, HostTlb.USER, HostTlb.NO_EXECUTE);
        }
    }

    private void describe(GuestMemory guest, CodePageMap codePages) {
        RamRegion last = guest.regions().getLast();
        HOST.putLong(address + LOW_RAM_END, guest.regions().getFirst().bytes());
        HOST.putLong(address + RAM_HOLE, last.guestPhysical() - last.ramOffset());
        HOST.putLong(address + RAM_BYTES, guest.ramBytes());
        HOST.putLong(address + HOST_RAM, guest.ram().address());
        HOST.putLong(address + CODE_PAGES, codePages.address());
        HOST.putLong(address + ADDRESS_BITS, (1L << 52) - PAGE);
    }

    /** Leaves the misses of a page, and of some others, to the MMU; for all frames of the vCPU. */
    public void forbidRefill(long linear) {
        HOST.putByte(address + DEBUGGED_PAGES + (linear >>> 12 & DEBUGGED_MARKS - 1), (byte) 1);
    }

    /** Returns how often the vCPU's machine code has run PAUSE since the last call. */
    public int takePauses() {
        int count = HOST.getInt(address + PAUSES);
        HOST.putInt(address + PAUSES, 0);
        return count;
    }

    /** Undoes each {@link #forbidRefill}. */
    public void allowRefills() {
        memory.asSlice(BELOW + DEBUGGED_PAGES, DEBUGGED_MARKS).fill((byte) 0);
    }

    /** Returns the offset of the further data of the TLB at an offset. */
    static int block(int tlb) {
        return TLB_BLOCKS + (tlb - READ_TLB) / (WRITE_TLB - READ_TLB) * HostTlb.BLOCK_BYTES;
    }

    /** Has the host keep the tables in a huge page, which is faster, and takes more memory. */
    public void useHugePage() {
        Mmap.collapse(memory.asSlice(BELOW + READ_TLB, TABLES));
    }

    private Frame(boolean user, Memfd state) {
        this.user = user;
        int head = BELOW + READ_TLB;
        MemorySegment room =
                Mmap.anonymous(
                        head + 2L * TABLES, Mmap.PROT_READ | Mmap.PROT_WRITE, Arena.ofAuto());
        memory = room.asSlice(-(room.address() + head) & TABLES - 1, head + TABLES);
        Mmap.avoidHugePages(room);
        Mmap.show(memory.asSlice(BELOW - PAGE, 2 * PAGE), state, 0, false);
        address = memory.address() + BELOW;
        reads = new HostTlb(address + READ_TLB, address + block(READ_TLB), true);
        writes = new HostTlb(address + WRITE_TLB, address + block(WRITE_TLB), true);
        fetches = new HostTlb(address + FETCH_TLB, address + block(FETCH_TLB), false);
        largePages = new LargePages(address);
        HOST.putLong(address + JUMPS, nothing(0));
        HOST.putLong(address + RETURN_RIPS, nothing(0));
        forgetCode(0); // the zeros of all other places are no address that belongs there
    }

    /** Makes machine code that runs with this frame leave soon; any thread. */
    public void attend() {
        HOST.putInt(address + ATTENTION, 1);
    }

    private static int place(long key, int hash) {
        return (int) key * hash >>> HASH_SHIFT & HASH_MASK;
    }

    /** An address that no code has. */
    private static final long NOWHERE = Long.MIN_VALUE;

    /**
     * Whether a page belongs to the half that kernels use: the upper one of all addresses, or of
     * those that 32-bit code has.
     */
    public static boolean upper(long linear) {
        return linear < 0 || linear >>> 31 == 1;
    }

    /** Before code of a size is noted or run: forgets where that of another is. */
    void codeSize(int size) {
        if (codeSize != size) {
            codeSize = size;
            forgetJumps();
        }
    }

    /** Whether 64-bit code may go to the frames of the kernel and finds no other code there. */
    boolean isKernelWide() {
        return all[1].codeSize + all[2].codeSize == 2 * 8;
    }

    /** Like {@link #isKernelWide}, for the frame of user mode. */
    boolean isUserWide() {
        return all[0].codeSize == 8;
    }

    /** No address that belongs in a place. */
    private static long nothing(int place) {
        return place == 0 ? 1 : 0;
    }

    /** Says where code is by its linear address, and whether its page is global. */
    void jump(long rip, long code, boolean global) {
        int place = place(rip, HASH);
        long at = address + JUMPS + place;
        if (HOST.getLong(at) == rip && HOST.getLong(at + 8) == code) {
            return;
        }
        if (HOST.getInt(address + FILLED_COUNT) >= MAX_FILLED) {
            forgetJumps();
        }
        if (HOST.getLong(at) == nothing(place)) {
            int count = HOST.getInt(address + FILLED_COUNT);
            HOST.putInt(address + FILLED + 4L * count, place);
            HOST.putInt(address + FILLED_COUNT, count + 1);
        }
        HOST.putLong(at, rip);
        HOST.putLong(at + 8, code);
        unusual |= user ? rip < 0 : !upper(rip) || !global;
    }

    /**
     * Records the location of code by its guest-physical address. The address of 32-bit code is
     * stored complemented, because the bytes decode differently in that mode. Each slot holds the
     * two most recent entries.
     */
    void code(long physical, long code) {
        codeByKey(codeSize == 4 ? ~physical : physical, code);
    }

    void codeByKey(long key, long code) {
        long at = address + CODE + 2L * place(key, PHYSICAL_HASH);
        if (HOST.getLong(at) != key) {
            HOST.putLong(at + 16, HOST.getLong(at));
            HOST.putLong(at + 24, HOST.getLong(at + 8));
        }
        HOST.putLong(at, key);
        HOST.putLong(at + 8, code);
    }

    /** Forgets what {@link #code} said. */
    public void forgetCode() {
        for (int k = 0; k < 1 << PLACES; k++) {
            forgetCode(k);
        }
    }

    private void forgetCode(int number) {
        HOST.putLong(address + CODE + 32L * number, NOWHERE);
        HOST.putLong(address + CODE + 32L * number + 16, NOWHERE);
    }

    /** After STAC or CLAC, code that was found in one kernel frame makes its calls in the other. */
    private void forgetReturns() {
        for (Frame each : all) {
            if (each.user == user) {
                long table = each.address + RETURN_RIPS;
                for (int slot = 0; slot < RETURN_SLOTS; slot++) {
                    HOST.putLong(table + 8L * slot, nothing(slot));
                }
            }
        }
    }

    /** Forgets where code is if some of it is in pages that are not global. */
    public void forgetLocalJumps() {
        if (user || unusual) {
            forgetJumps();
        }
    }

    /** Forgets where code is; a linear address may mean something else from now on. */
    public void forgetJumps() {
        forgetReturns();
        int count = HOST.getInt(address + FILLED_COUNT);
        for (int k = 0; k < count; k++) {
            int place = HOST.getInt(address + FILLED + 4L * k);
            HOST.putLong(address + JUMPS + place, nothing(place));
        }
        HOST.putInt(address + FILLED_COUNT, 0);
        unusual = false;
    }

    /**
     * Forgets the jumps to code with bytes in one page; an instruction may begin before that page.
     */
    public void forgetJumps(long page) {
        if (!unusual && (user ? page < 0 : !upper(page)) || user && !fetches.mayHaveHad(page)) {
            return;
        }
        int count = HOST.getInt(address + FILLED_COUNT);
        forgetReturns();
        int kept = 0;
        for (int k = 0; k < count; k++) {
            int place = HOST.getInt(address + FILLED + 4L * k);
            long at = address + JUMPS + place;
            long distance = page - (HOST.getLong(at) & -4096L);
            if (distance == 0 || distance == 4096) {
                HOST.putLong(at, nothing(place));
            } else {
                HOST.putInt(address + FILLED + 4L * kept++, place);
            }
        }
        HOST.putInt(address + FILLED_COUNT, kept);
    }
}
