package io.queztl.emulator.svm;

import io.queztl.emulator.cpu.Cpu;

/** The hypervisor state that VMRUN saves in order to resume after it. Guests cannot access it. */
final class HostState {
    private static final int[] SEGMENTS = {Cpu.ES, Cpu.CS, Cpu.SS, Cpu.DS};

    private final int[] selectors = new int[SEGMENTS.length];
    private final int[] attributes = new int[SEGMENTS.length];
    private final int[] limits = new int[SEGMENTS.length];
    private final long[] bases = new long[SEGMENTS.length];
    private final int gdtLimit;
    private final int idtLimit;
    private final long gdtBase;
    private final long idtBase;
    private final long cr0;
    private final long cr3;
    private final long cr4;
    private final long efer;
    private final long pat;
    private final long rax;
    private final long rsp;
    private final long rip;

    /** RFLAGS. */
    final long flags;

    /** Takes it from a CPU whose next instruction is the one after VMRUN. */
    HostState(Cpu c) {
        for (int k = 0; k < SEGMENTS.length; k++) {
            selectors[k] = c.selector[SEGMENTS[k]];
            attributes[k] = c.attributes[SEGMENTS[k]];
            limits[k] = c.limit[SEGMENTS[k]];
            bases[k] = c.base[SEGMENTS[k]];
        }
        gdtLimit = c.gdtLimit;
        gdtBase = c.gdtBase;
        idtLimit = c.idtLimit;
        idtBase = c.idtBase;
        cr0 = c.cr0;
        cr3 = c.cr3;
        cr4 = c.cr4;
        efer = c.efer;
        pat = c.msrs.pat;
        rax = c.r[Cpu.RAX];
        rsp = c.r[Cpu.RSP];
        rip = c.rip;
        flags = c.rflags();
    }

    /** Gives it back, but for the flags. */
    void restore(Cpu c) {
        for (int k = 0; k < SEGMENTS.length; k++) {
            c.selector[SEGMENTS[k]] = selectors[k];
            c.attributes[SEGMENTS[k]] = attributes[k];
            c.limit[SEGMENTS[k]] = limits[k];
            c.base[SEGMENTS[k]] = bases[k];
        }
        c.gdtLimit = gdtLimit;
        c.gdtBase = gdtBase;
        c.idtLimit = idtLimit;
        c.idtBase = idtBase;
        c.cr0 = cr0;
        c.cr3 = cr3;
        c.cr4 = cr4;
        c.pdptesLatched = false;
        c.efer = efer;
        c.msrs.pat = pat;
        c.r[Cpu.RAX] = rax;
        c.r[Cpu.RSP] = rsp;
        c.rip = rip;
        // As after #VMEXIT: no breakpoints.
        c.dr[7] = 0x400;
        c.halted = false;
        c.interruptShadow = false;
        c.debugShadow = false;
        c.pendingDebug = 0;
    }
}
