package io.queztl.emulator.svm;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.machine.memory.GuestMemory;

/** A virtual machine control block, which is a page of memory (APM volume 2, appendix B). */
final class Vmcb {
    // Which accesses to control and debug registers, and which exceptions, leave.
    static final int CR_READS = 0, CR_WRITES = 2, DR_READS = 4, DR_WRITES = 6, EXCEPTIONS = 8;

    /** Which instructions and events leave: two words, then one more. */
    static final int INSTRUCTIONS = 0x0c;

    static final int MORE_INSTRUCTIONS = 0x14;

    static final int IO_MAP = 0x40, MSR_MAP = 0x48, TSC_OFFSET = 0x50, ASID = 0x58;
    static final int TLB_CONTROL = 0x5c, INTERRUPTS = 0x60, SHADOW = 0x68;
    static final int EXIT_CODE = 0x70, EXIT_INFO_1 = 0x78, EXIT_INFO_2 = 0x80, EXIT_EVENT = 0x88;
    static final int NESTED_PAGING = 0x90, EVENT = 0xa8, NESTED_CR3 = 0xb0, NEXT_RIP = 0xc8;

    // The guest's state.
    static final int ES = 0x400, CS = 0x410, SS = 0x420, DS = 0x430, FS = 0x440, GS = 0x450;
    static final int GDTR = 0x460, LDTR = 0x470, IDTR = 0x480, TR = 0x490;
    static final int CPL = 0x4cb, EFER = 0x4d0, CR4 = 0x548, CR3 = 0x550, CR0 = 0x558;
    static final int DR7 = 0x560, DR6 = 0x568, RFLAGS = 0x570, RIP = 0x578, RSP = 0x5d8;
    static final int RAX = 0x5f8, STAR = 0x600, LSTAR = 0x608, CSTAR = 0x610, FMASK = 0x618;
    static final int KERNEL_GS_BASE = 0x620, SYSENTER_CS = 0x628, SYSENTER_ESP = 0x630;
    static final int SYSENTER_EIP = 0x638, CR2 = 0x640, PAT = 0x668;

    private static final int BYTES = 4096;

    private final GuestMemory memory;
    private final long address;

    Vmcb(Cpu c, long address) {
        this.memory = c.shared.memory;
        this.address = address;
    }

    /** False if there is no longer any memory. */
    boolean isThere() {
        return memory.isRam(address, BYTES);
    }

    long get(int offset) {
        return memory.read64(address + offset);
    }

    int get32(int offset) {
        return memory.read32(address + offset);
    }

    int get16(int offset) {
        return memory.read16(address + offset);
    }

    int get8(int offset) {
        return memory.read8(address + offset);
    }

    void set(int offset, long value) {
        memory.write64(address + offset, value);
    }

    void set8(int offset, int value) {
        memory.write8(address + offset, value);
    }

    /** Loads a segment register, with all that is hidden of it. */
    void load(Cpu c, int segment, int offset) {
        long visible = get(offset);
        int attributes = (int) (visible >>> 16) & 0xfff;
        c.selector[segment] = (int) visible & 0xffff;
        c.attributes[segment] = attributes & 0xff | (attributes & 0xf00) << 4;
        c.limit[segment] = (int) (visible >>> 32);
        c.base[segment] = get(offset + 8);
    }

    /** Writes down a segment register. */
    void save(Cpu c, int segment, int offset) {
        int attributes = c.attributes[segment];
        long packed = attributes & 0xff | attributes >> 4 & 0xf00;
        set(offset, (long) c.limit[segment] << 32 | packed << 16 | c.selector[segment] & 0xffff);
        set(offset + 8, c.base[segment]);
    }

    /** Writes down the limit and base of a descriptor table. */
    void saveTable(int offset, int limit, long base) {
        set(offset, (limit & 0xffffL) << 32);
        set(offset + 8, base);
    }
}
