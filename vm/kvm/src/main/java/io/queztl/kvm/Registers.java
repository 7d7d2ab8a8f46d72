package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.DebugState;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * The registers that KVM gives and takes in four structures.
 *
 * <pre>
 * kvm_regs       0 rax rbx rcx rdx rsi rdi rsp rbp r8–r15   128 rip   136 rflags
 * kvm_sregs      0 cs ds es fs gs ss tr ldt, 24 bytes each   192 gdt   208 idt
 *              224 cr0 cr2 cr3 cr4 cr8   264 efer   272 apic_base   280 interrupt_bitmap
 * kvm_segment    0 base   8 limit   12 selector   14 type present dpl db s l g avl unusable
 * kvm_debugregs  0 db0–db3   32 dr6   40 dr7
 * kvm_xcrs       0 how many   4 flags   8 number, reserved, value of each
 * </pre>
 */
final class Registers {
    private static final int RIP = 128, RFLAGS = 136, GDT = 192, IDT = 208;
    private static final int CR0 = 224, CR2 = 232, CR3 = 240, CR4 = 248, CR8 = 256;
    private static final int EFER = 264, APIC_BASE = 272;

    /** Of segment registers, in bytes. */
    private static final int CS = 0, DS = 24, ES = 48, FS = 72, GS = 96, SS = 120, TR = 144;

    private static final int LDTR = 168;

    /** Where the general registers are, in the order in which instructions number them. */
    private static final int[] GENERAL = {0, 2, 3, 1, 6, 7, 4, 5, 8, 9, 10, 11, 12, 13, 14, 15};

    /** A descriptor's attributes: at which byte, and from which bit on. */
    private static final int[][] ATTRIBUTES = {
        {14, 0}, {18, 4}, {16, 5}, {15, 7}, {21, 12}, {19, 13}, {17, 14}, {20, 15}
    };

    /** All bits of an attribute: type has four, DPL two. */
    private static final int[] MASKS = {15, 1, 3, 1, 1, 1, 1, 1};

    private static final int UNUSABLE = 22;

    private final MemorySegment general;
    private final MemorySegment special;
    private final MemorySegment debug;
    private final MemorySegment extended;
    private final DeviceFile vcpu;

    /** Reads all of them. */
    Registers(DeviceFile vcpu, Arena arena) {
        this.vcpu = vcpu;
        general = arena.allocate(Request.GET_REGS.bytes, 8);
        special = arena.allocate(Request.GET_SREGS.bytes, 8);
        debug = arena.allocate(Request.GET_DEBUGREGS.bytes, 8);
        extended = arena.allocate(Request.GET_XCRS.bytes, 8);
        Request.GET_REGS.on(vcpu, general);
        Request.GET_SREGS.on(vcpu, special);
        Request.GET_DEBUGREGS.on(vcpu, debug);
        Request.GET_XCRS.on(vcpu, extended);
    }

    GeneralRegisters general() {
        long[] values = new long[GeneralRegisters.COUNT];
        for (int n = 0; n < values.length; n++) {
            values[n] = general.getAtIndex(JAVA_LONG, GENERAL[n]);
        }
        return GeneralRegisters.of(values);
    }

    long rip() {
        return general.get(JAVA_LONG, RIP);
    }

    long rflags() {
        return general.get(JAVA_LONG, RFLAGS);
    }

    SegmentRegisters segments() {
        return new SegmentRegisters(
                segment(ES),
                segment(CS),
                segment(SS),
                segment(DS),
                segment(FS),
                segment(GS),
                segment(LDTR),
                segment(TR),
                table(GDT),
                table(IDT));
    }

    private SegmentState segment(int at) {
        int attributes = 0;
        if (special.get(JAVA_BYTE, at + UNUSABLE) == 0) {
            for (int n = 0; n < ATTRIBUTES.length; n++) {
                attributes |= special.get(JAVA_BYTE, at + ATTRIBUTES[n][0]) << ATTRIBUTES[n][1];
            }
        }
        return new SegmentState(
                special.get(JAVA_SHORT, at + 12) & 0xffff,
                special.get(JAVA_LONG, at),
                special.get(JAVA_INT, at + 8),
                attributes);
    }

    private SegmentRegisters.Table table(int at) {
        int limit = special.get(JAVA_SHORT, at + 8) & 0xffff;
        return new SegmentRegisters.Table(special.get(JAVA_LONG, at), limit);
    }

    ControlRegisters control() {
        return new ControlRegisters(
                special.get(JAVA_LONG, CR0),
                special.get(JAVA_LONG, CR2),
                special.get(JAVA_LONG, CR3),
                special.get(JAVA_LONG, CR4),
                special.get(JAVA_LONG, CR8),
                special.get(JAVA_LONG, EFER),
                extended.get(JAVA_LONG, 16));
    }

    DebugState debug() {
        return new DebugState(
                debug.get(JAVA_LONG, 0),
                debug.get(JAVA_LONG, 8),
                debug.get(JAVA_LONG, 16),
                debug.get(JAVA_LONG, 24),
                debug.get(JAVA_LONG, 32),
                debug.get(JAVA_LONG, 40));
    }

    /** IA32_APIC_BASE. */
    long apicBase() {
        return special.get(JAVA_LONG, APIC_BASE);
    }

    /** Replaces the general registers. */
    void general(GeneralRegisters registers, long rip, long rflags) {
        long[] values = registers.toArray();
        for (int n = 0; n < values.length; n++) {
            general.setAtIndex(JAVA_LONG, GENERAL[n], values[n]);
        }
        general.set(JAVA_LONG, RIP, rip);
        general.set(JAVA_LONG, RFLAGS, rflags);
        Request.SET_REGS.on(vcpu, general);
    }

    /** Replaces what decides the CPU's mode. */
    void special(SegmentRegisters s, ControlRegisters control, long apicBase) {
        segment(ES, s.es());
        segment(CS, s.cs());
        segment(SS, s.ss());
        segment(DS, s.ds());
        segment(FS, s.fs());
        segment(GS, s.gs());
        segment(LDTR, s.ldtr());
        segment(TR, s.tr());
        table(GDT, s.gdt());
        table(IDT, s.idt());
        special.set(JAVA_LONG, CR0, control.cr0());
        special.set(JAVA_LONG, CR2, control.cr2());
        special.set(JAVA_LONG, CR3, control.cr3());
        special.set(JAVA_LONG, CR4, control.cr4());
        special.set(JAVA_LONG, CR8, control.cr8());
        special.set(JAVA_LONG, EFER, control.efer());
        special.set(JAVA_LONG, APIC_BASE, apicBase);
        // Interrupts are put back with the other events.
        special.asSlice(APIC_BASE + 8).fill((byte) 0);
        Request.SET_SREGS.on(vcpu, special);
        if (extended.get(JAVA_INT, 0) == 0) {
            return; // the host has no XSAVE, and KVM would refuse the request
        }
        extended.set(JAVA_INT, 0, 1);
        extended.set(JAVA_LONG, 8, 0);
        extended.set(JAVA_LONG, 16, control.xcr0());
        Request.SET_XCRS.on(vcpu, extended);
    }

    private void segment(int at, SegmentState s) {
        special.set(JAVA_LONG, at, s.base());
        special.set(JAVA_INT, at + 8, s.limit());
        special.set(JAVA_SHORT, at + 12, (short) s.selector());
        for (int n = 0; n < ATTRIBUTES.length; n++) {
            int value = s.attributes() >>> ATTRIBUTES[n][1] & MASKS[n];
            special.set(JAVA_BYTE, at + ATTRIBUTES[n][0], (byte) value);
        }
        special.set(JAVA_BYTE, at + UNUSABLE, (byte) (s.attributes() == 0 ? 1 : 0));
    }

    private void table(int at, SegmentRegisters.Table t) {
        special.set(JAVA_LONG, at, t.base());
        special.set(JAVA_SHORT, at + 8, (short) t.limit());
    }

    /** Replaces the debug registers. */
    void debug(DebugState d) {
        debug.set(JAVA_LONG, 0, d.dr0());
        debug.set(JAVA_LONG, 8, d.dr1());
        debug.set(JAVA_LONG, 16, d.dr2());
        debug.set(JAVA_LONG, 24, d.dr3());
        debug.set(JAVA_LONG, 32, d.dr6());
        debug.set(JAVA_LONG, 40, d.dr7());
        Request.SET_DEBUGREGS.on(vcpu, debug);
    }
}
