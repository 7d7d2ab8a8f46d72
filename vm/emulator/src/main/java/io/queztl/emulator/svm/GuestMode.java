package io.queztl.emulator.svm;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.mmu.NestedPages;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.emulator.ops.Delivery;
import io.queztl.emulator.ops.StateCheck;

/**
 * What a CPU knows while it runs a guest of the guest: what leaves to the hypervisor, and the
 * hypervisor's own state. VMRUN makes it, and when something leaves it is gone.
 *
 * <p>An instruction leaves as it would fault: by a {@link GuestException} of the vector {@link
 * GuestException#EXIT}, before it has changed anything.
 */
public final class GuestMode {
    /** Exit codes; those of instructions are {@link Intercepts#FIRST} and the number of the bit. */
    public static final int NMI = 0x61, SHUTDOWN = 0x7f;

    private static final int INTERRUPT = 0x60, VIRTUAL_INTERRUPT = 0x64;

    static final int EXCEPTION = 0x40;

    private static final int NESTED_FAULT = 0x400, INVALID = -1;
    private static final int PAGE_FAULT = 14;

    /** Bits of {@link Vmcb#INTERRUPTS}. */
    private static final long WAITS = 1 << 8, IGNORES_PRIORITY = 1 << 20, MASKS = 1 << 24;

    /** Bits and kinds of an event. */
    private static final long VALID = 1L << 31, HAS_ERROR = 1 << 11;

    private static final int EXTERNAL = 0, OF_NMI = 2, FAULT = 3, SOFTWARE = 4;

    private static final long PAGE = ~0xfffL;
    private static final long SVME = 1 << 12, LME = 1 << 8, LMA = 1 << 10, NXE = 1 << 11;
    private static final long PG = 1L << 31, LA57 = 1 << 12;

    private final long address;
    private final NestedPages.Tables tables;
    final int controlReads;
    final int controlWrites;
    final int debugReads;
    final int debugWrites;
    private final int exceptions;

    /** Which instructions and events leave: bit n for {@link Intercepts#FIRST} + n. */
    final long instructions;

    final int moreInstructions;
    final long ioMap;
    final long msrMap;

    /** What to add to the time stamp counter. */
    public final long tscOffset;

    /** As {@link Vmcb#INTERRUPTS}. */
    private long interrupts;

    private final HostState host;

    /** Why it leaves. */
    private long code;

    private long info1;
    private long info2;

    /** The instruction after the one that leaves, or 0. */
    private long next;

    private GuestMode(Cpu c, Vmcb v, long address, NestedPages.Tables tables) {
        this.address = address;
        this.tables = tables;
        controlReads = v.get16(Vmcb.CR_READS);
        controlWrites = v.get16(Vmcb.CR_WRITES);
        debugReads = v.get16(Vmcb.DR_READS);
        debugWrites = v.get16(Vmcb.DR_WRITES);
        exceptions = v.get32(Vmcb.EXCEPTIONS);
        instructions = v.get(Vmcb.INSTRUCTIONS);
        moreInstructions = v.get32(Vmcb.MORE_INSTRUCTIONS);
        ioMap = v.get(Vmcb.IO_MAP) & PAGE;
        msrMap = v.get(Vmcb.MSR_MAP) & PAGE;
        tscOffset = v.get(Vmcb.TSC_OFFSET);
        interrupts = v.get(Vmcb.INTERRUPTS);
        host = new HostState(c);
    }

    // ---- in

    /** VMRUN: the guest that the control block at an address describes runs from now on. */
    public static void enter(Cpu c, long address) {
        Vmcb v = new Vmcb(c, address);
        NestedPages.Tables tables =
                new NestedPages.Tables(
                        v.get(Vmcb.NESTED_CR3),
                        (c.cr4 & LA57) != 0 ? 5 : 4,
                        (c.efer & NXE) != 0,
                        v.get32(Vmcb.ASID));
        GuestMode g = new GuestMode(c, v, address, tables);
        if (!g.isValid(c, v)) {
            v.set(Vmcb.EXIT_CODE, INVALID);
            c.gif = false;
            return;
        }
        boolean paged = (v.get(Vmcb.NESTED_PAGING) & 1) != 0;
        boolean keeps = v.get8(Vmcb.TLB_CONTROL) == 0;
        g.load(c, v, paged);
        c.guest = g;
        c.gif = true;
        NestedPages pages = c.mem.nestedPages(tables, keeps);
        Space space = Space.of(c, tables, paged);
        c.mem.enterGuest(paged ? pages : null, !keeps || !space.equals(c.innerSpace));
        lookAtBreakpoints(c);
        c.updateMode();
        c.rflags((int) v.get(Vmcb.RFLAGS));
        if ((v.get(Vmcb.SHADOW) & 1) != 0) {
            c.interruptShadow = true;
            c.attend(Cpu.ATTENTION_DEBUG);
        }
        // Callers in translated code belong to the other world.
        c.attend(Cpu.ATTENTION_INTERRUPT | Cpu.ATTENTION_CODE);
        g.inject(c, v);
    }

    private boolean isValid(Cpu c, Vmcb v) {
        long cr0 = v.get(Vmcb.CR0);
        long cr4 = v.get(Vmcb.CR4);
        long efer = v.get(Vmcb.EFER);
        boolean longMode = (cr0 & PG) != 0 && (efer & LME) != 0;
        int code = v.get16(Vmcb.CS + 2);
        return (instructions >>> Intercepts.VMRUN & 1) != 0
                && v.get32(Vmcb.ASID) != 0
                && (efer & SVME) != 0
                && StateCheck.isPossible(
                        c, cr0, v.get(Vmcb.CR3), cr4, longMode ? efer | LMA : efer & ~LMA)
                && (!longMode || (code & 0x600) != 0x600)
                && (!longMode || (v.get(Vmcb.RFLAGS) & Flags.VM) == 0)
                && (v.get(Vmcb.DR6) | v.get(Vmcb.DR7)) >>> 32 == 0
                // The walker of nested pages knows the tables of long mode.
                && ((v.get(Vmcb.NESTED_PAGING) & 1) == 0 || (c.efer & LMA) != 0);
    }

    private void load(Cpu c, Vmcb v, boolean paged) {
        v.load(c, Cpu.ES, Vmcb.ES);
        v.load(c, Cpu.CS, Vmcb.CS);
        v.load(c, Cpu.SS, Vmcb.SS);
        v.load(c, Cpu.DS, Vmcb.DS);
        // Here that is where the privilege level is.
        c.attributes[Cpu.SS] = c.attributes[Cpu.SS] & ~0x60 | (v.get8(Vmcb.CPL) & 3) << 5;
        c.gdtLimit = v.get32(Vmcb.GDTR + 4) & 0xffff;
        c.gdtBase = v.get(Vmcb.GDTR + 8);
        c.idtLimit = v.get32(Vmcb.IDTR + 4) & 0xffff;
        c.idtBase = v.get(Vmcb.IDTR + 8);
        c.cr0 = v.get(Vmcb.CR0) | 1 << 4;
        c.cr2 = v.get(Vmcb.CR2);
        c.cr3 = v.get(Vmcb.CR3);
        c.cr4 = v.get(Vmcb.CR4);
        c.pdptesLatched = false;
        long efer = v.get(Vmcb.EFER);
        c.efer = (c.cr0 & PG) != 0 && (efer & LME) != 0 ? efer | LMA : efer & ~LMA;
        c.dr[6] = v.get(Vmcb.DR6);
        c.dr[7] = v.get(Vmcb.DR7);
        if (paged) {
            c.msrs.pat = v.get(Vmcb.PAT);
        }
        c.r[Cpu.RAX] = v.get(Vmcb.RAX);
        c.r[Cpu.RSP] = v.get(Vmcb.RSP);
        c.rip = v.get(Vmcb.RIP);
        c.halted = false;
        c.interruptShadow = false;
        c.debugShadow = false;
        c.pendingDebug = 0;
    }

    /** Delivers the event with which the hypervisor has the guest begin. */
    private void inject(Cpu c, Vmcb v) {
        long event = v.get(Vmcb.EVENT);
        if ((event & VALID) == 0) {
            return;
        }
        int kind = (int) (event >>> 8) & 7;
        int vector = kind == OF_NMI ? 2 : (int) event & 0xff;
        int error = (event & HAS_ERROR) != 0 ? (int) (event >>> 32) : GuestException.NO_ERROR_CODE;
        long behind = v.get(Vmcb.NEXT_RIP);
        if (kind == SOFTWARE && behind != 0) {
            c.rip = behind;
        }
        Delivery.injected(
                c,
                vector,
                error,
                kind == FAULT ? Delivery.Source.EXCEPTION : Delivery.Source.EXTERNAL);
    }

    // ---- why it leaves

    /** Returns the exception to throw for an instruction that exits the guest. */
    GuestException exit(Cpu c, int why, long first, long second, long nextRip) {
        code = why;
        info1 = first;
        info2 = second;
        next = nextRip;
        return c.fault(GuestException.EXIT, GuestException.NO_ERROR_CODE);
    }

    /**
     * Returns the exception to throw for an access that exits the guest with a nested page fault.
     */
    public GuestException nestedFault(Cpu c, long error, long guestPhysical) {
        return exit(c, NESTED_FAULT, error, guestPhysical, 0);
    }

    /**
     * Leaves if that is what a fault, or what looks like one, is for.
     *
     * @param event what was being delivered, as {@link #event} has it, or 0
     */
    public boolean leaves(Cpu c, int vector, int errorCode, long event) {
        if (vector != GuestException.EXIT) {
            if (!wants(vector)) {
                return false;
            }
            code = EXCEPTION + vector;
            info1 = errorCode == GuestException.NO_ERROR_CODE ? 0 : errorCode & 0xffff_ffffL;
            info2 = 0;
            next = 0;
            if (vector == PAGE_FAULT) {
                info2 = c.cr2;
                c.cr2 = c.cr2Before;
            }
        }
        leave(c, event);
        return true;
    }

    /** Whether an exception leaves. */
    boolean wants(int vector) {
        return vector < 32 && (exceptions >>> vector & 1) != 0;
    }

    /** An event on its way to the guest, as control blocks have it. */
    public static long event(int vector, int errorCode, Delivery.Source source) {
        int kind =
                switch (source) {
                    case EXTERNAL -> vector == 2 ? OF_NMI : EXTERNAL;
                    case EXCEPTION, DEBUG_TRAP -> FAULT;
                    case SOFTWARE, TRAP_INSTRUCTION, INT1 -> SOFTWARE;
                };
        long error =
                errorCode == GuestException.NO_ERROR_CODE ? 0 : HAS_ERROR | (long) errorCode << 32;
        return VALID | error | kind << 8 | vector;
    }

    /** Leaves if the hypervisor wants to know of an event of the host. */
    public boolean leaves(Cpu c, int why) {
        if ((instructions >>> why - Intercepts.FIRST & 1) == 0) {
            return false;
        }
        leaveNow(c, why);
        return true;
    }

    /** Leaves as if an interrupt had come, of which the hypervisor then finds none. */
    public void leaveNow(Cpu c) {
        leaveNow(c, INTERRUPT);
    }

    private void leaveNow(Cpu c, int why) {
        code = why;
        info1 = 0;
        info2 = 0;
        next = 0;
        leave(c, 0);
    }

    // ---- out

    /** A CPU begins anew, in no guest. */
    public static void forget(Cpu c) {
        c.guest = null;
        c.gif = true;
        c.innerSpace = null;
        c.mem.leaveGuest();
    }

    /** Forces pages to be translated again if debug registers watch any of them. */
    private static void lookAtBreakpoints(Cpu c) {
        if (DebugRegisters.enabled(c)) {
            DebugRegisters.changed(c);
        }
    }

    /**
     * What decides where addresses of a guest lead. One that has come back to what it left finds
     * the pages that it had found.
     */
    public record Space(
            NestedPages.Tables tables, boolean paged, long cr0, long cr3, long cr4, long efer) {
        private static Space of(Cpu c, NestedPages.Tables tables, boolean paged) {
            return new Space(tables, paged, c.cr0, c.cr3, c.cr4, c.efer);
        }
    }

    private void leave(Cpu c, long event) {
        Vmcb v = new Vmcb(c, address);
        if (v.isThere()) {
            save(c, v, event);
        }
        c.innerSpace = Space.of(c, tables, c.mem.isNested());
        c.guest = null;
        c.gif = false;
        c.mem.leaveGuest();
        host.restore(c);
        lookAtBreakpoints(c);
        c.updateMode();
        c.rflags((int) host.flags);
        c.attend(Cpu.ATTENTION_CODE);
    }

    private void save(Cpu c, Vmcb v, long event) {
        v.save(c, Cpu.ES, Vmcb.ES);
        v.save(c, Cpu.CS, Vmcb.CS);
        v.save(c, Cpu.SS, Vmcb.SS);
        v.save(c, Cpu.DS, Vmcb.DS);
        v.set8(Vmcb.CPL, c.cpl);
        v.saveTable(Vmcb.GDTR, c.gdtLimit, c.gdtBase);
        v.saveTable(Vmcb.IDTR, c.idtLimit, c.idtBase);
        v.set(Vmcb.CR0, c.cr0);
        v.set(Vmcb.CR2, c.cr2);
        v.set(Vmcb.CR3, c.cr3);
        v.set(Vmcb.CR4, c.cr4);
        v.set(Vmcb.EFER, c.efer);
        v.set(Vmcb.DR6, c.dr[6]);
        v.set(Vmcb.DR7, c.dr[7]);
        v.set(Vmcb.RAX, c.r[Cpu.RAX]);
        v.set(Vmcb.RSP, c.r[Cpu.RSP]);
        v.set(Vmcb.RIP, c.rip);
        v.set(Vmcb.RFLAGS, c.rflags());
        if (c.mem.isNested()) {
            v.set(Vmcb.PAT, c.msrs.pat);
        }
        v.set(Vmcb.INTERRUPTS, interrupts);
        v.set(Vmcb.SHADOW, c.interruptShadow ? 1 : 0);
        v.set(Vmcb.EXIT_CODE, code);
        v.set(Vmcb.EXIT_INFO_1, info1);
        v.set(Vmcb.EXIT_INFO_2, info2);
        v.set(Vmcb.EXIT_EVENT, event);
        v.set(Vmcb.EVENT, 0);
        v.set(Vmcb.NEXT_RIP, next);
    }

    // ---- interrupts

    /** Whether the guest's RFLAGS.IF says nothing about the host's interrupts. */
    boolean masksInterrupts() {
        return (interrupts & MASKS) != 0;
    }

    /** CR8 as the guest has it, or -1 if that is the host's. */
    public int taskPriority() {
        return masksInterrupts() ? (int) interrupts & 15 : -1;
    }

    /** Writes the guest's own CR8. */
    public void taskPriority(int value) {
        interrupts = interrupts & ~0xffL | value;
    }

    private boolean hasVirtual() {
        boolean prior =
                (interrupts & IGNORES_PRIORITY) != 0
                        || (interrupts >>> 16 & 15) > (interrupts & 15);
        return (interrupts & WAITS) != 0 && prior;
    }

    /** Whether an interrupt waits for RFLAGS.IF. */
    public boolean waits(Cpu c) {
        return hasVirtual() || !masksInterrupts() && c.interrupts.pending();
    }

    /** Whether an interrupt can be taken now, by whomever. */
    public boolean accepts(Cpu c) {
        boolean enabled = (c.systemFlags & Flags.IF) != 0;
        return enabled && hasVirtual() || takesPhysical(c) && c.interrupts.pending();
    }

    private boolean takesPhysical(Cpu c) {
        return ((masksInterrupts() ? host.flags : c.systemFlags) & Flags.IF) != 0;
    }

    /**
     * Takes an interrupt, if there is one to take.
     *
     * @return false if it is for the guest, and the local APIC has to be asked for it
     */
    public boolean interrupt(Cpu c) {
        if (takesPhysical(c) && c.interrupts.pending()) {
            return leaves(c, INTERRUPT);
        }
        if (!leaves(c, VIRTUAL_INTERRUPT)) {
            interrupts &= ~WAITS;
            Delivery.interrupt(c, (int) (interrupts >>> 32) & 0xff);
        }
        return true;
    }

    /** Whether machine code may run, which does not ask who wants to know of PUSHF. */
    public boolean allowsMachineCode() {
        return (instructions >>> Intercepts.PUSHF & 1) == 0;
    }

    /** Whether neither RDTSC nor RDTSCP is intercepted. */
    public boolean readsTime() {
        return (instructions & (1L << Intercepts.RDTSC | 1L << Intercepts.RDTSCP)) == 0;
    }
}
