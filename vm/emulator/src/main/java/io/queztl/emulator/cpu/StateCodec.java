package io.queztl.emulator.cpu;

import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.emulator.ops.MsrAccess;
import io.queztl.emulator.ops.StateCheck;
import io.queztl.emulator.ops.TimeStamp;
import io.queztl.emulator.svm.GuestMode;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.DebugState;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import io.queztl.machine.cpu.XsaveLayout;
import io.queztl.machine.state.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.TreeMap;

/**
 * {@link Cpu} to {@link CpuState} and back. The vector and x87 state is an XSAVE area in the
 * standard format (SDM volume 1, 13.4).
 */
public final class StateCodec {
    private static final int MXCSR = 24, MXCSR_MASK = 28, X87_REGISTERS = 32, XMM = 160;

    /** The vector of #DB. */
    private static final int DEBUG = 1;

    private StateCodec() {}

    /** A copy of the architectural state. */
    public static CpuState save(Cpu c) {
        GuestMode g = c.guest;
        if (g != null) {
            // In HLT, which its hypervisor lets it have.
            g.leaveNow(c);
        }
        TreeMap<Integer, Long> msrs = new TreeMap<>();
        MsrAccess.save(c, msrs);
        return new CpuState(
                c.cpuid.leaves(),
                GeneralRegisters.of(c.r),
                c.rip,
                c.rflags(),
                new SegmentRegisters(
                        segment(c, Cpu.ES),
                        segment(c, Cpu.CS),
                        segment(c, Cpu.SS),
                        segment(c, Cpu.DS),
                        segment(c, Cpu.FS),
                        segment(c, Cpu.GS),
                        segment(c, Cpu.LDTR),
                        segment(c, Cpu.TR),
                        new SegmentRegisters.Table(c.gdtBase, c.gdtLimit),
                        new SegmentRegisters.Table(c.idtBase, c.idtLimit)),
                new ControlRegisters(
                        c.cr0, c.cr2, c.cr3, c.cr4, c.interrupts.taskPriority(), c.efer, c.xcr0),
                new DebugState(c.dr[0], c.dr[1], c.dr[2], c.dr[3], c.dr[6], c.dr[7]),
                TimeStamp.save(c),
                msrs,
                saveVectors(c),
                saveEvents(c));
    }

    private static CpuState.Events saveEvents(Cpu c) {
        int a = c.attention;
        return new CpuState.Events(
                c.halted && !c.unhalted,
                c.waitForSipi,
                (a & Cpu.ATTENTION_INIT) != 0,
                (a & Cpu.ATTENTION_SIPI) != 0 ? c.sipiVector & 0xff : -1,
                (a & Cpu.ATTENTION_NMI) != 0,
                c.nmiBlocked,
                c.debugShadow
                        ? CpuState.Shadow.MOV_SS
                        : c.interruptShadow ? CpuState.Shadow.STI : CpuState.Shadow.NONE,
                // Interrupts and faults are delivered as soon as they are taken. What is left is a
                // trap that comes behind its instruction.
                c.pendingDebug != 0
                        ? new EventInFlight(
                                EventInFlight.Kind.EXCEPTION,
                                DEBUG,
                                EventInFlight.NO_ERROR_CODE,
                                c.pendingDebug)
                        : c.inFlight,
                c.unhalted && !c.halted);
    }

    private static SegmentState segment(Cpu c, int s) {
        return new SegmentState(c.selector[s], c.base[s], c.limit[s], c.attributes[s]);
    }

    /**
     * Replaces the architectural state. Guest memory need not be there before the vCPU runs.
     *
     * @throws IllegalArgumentException if the CPU cannot be in this state; it keeps its own then
     */
    public static void restore(Cpu c, CpuState s) {
        CpuidTable cpuid = new CpuidTable(s.cpuid());
        StateCheck.check(cpuid, s);
        c.cpuid = cpuid;
        GuestMode.forget(c);
        System.arraycopy(s.general().toArray(), 0, c.r, 0, GeneralRegisters.COUNT);
        c.rip = s.rip();
        restoreSegments(c, s.segments());
        ControlRegisters control = s.control();
        c.cr0 = control.cr0();
        c.cr2 = control.cr2();
        c.cr3 = control.cr3();
        c.cr4 = control.cr4();
        c.efer = control.efer();
        c.xcr0 = control.xcr0();
        // Guest memory may be restored later, so the next page walk loads them.
        c.pdptesLatched = false;
        c.interrupts.taskPriority((int) control.cr8());
        DebugState debug = s.debug();
        c.dr[0] = debug.dr0();
        c.dr[1] = debug.dr1();
        c.dr[2] = debug.dr2();
        c.dr[3] = debug.dr3();
        c.dr[6] = debug.dr6();
        c.dr[7] = debug.dr7();
        MsrAccess.restore(c, s.msrs());
        restoreVectors(c, s.xsave().buffer());
        c.rflags((int) s.rflags());
        TimeStamp.restore(c, s.tsc());
        restoreEvents(c, s.events());
        c.updateMode();
        DebugRegisters.changed(c);
        c.attend(Cpu.ATTENTION_RESTORED | Cpu.ATTENTION_INTERRUPT);
    }

    private static void restoreEvents(Cpu c, CpuState.Events e) {
        c.halted = e.halted();
        c.waitForSipi = e.waitForSipi();
        c.nmiBlocked = e.nmiBlocked();
        c.unhalted = e.unhalted();
        c.interruptShadow = e.shadow() != CpuState.Shadow.NONE;
        c.debugShadow = e.shadow() == CpuState.Shadow.MOV_SS;
        EventInFlight inFlight = e.inFlight();
        boolean trap = inFlight.vector() == DEBUG && inFlight.conditions() != 0;
        c.pendingDebug = trap ? inFlight.conditions() : 0;
        c.inFlight = trap ? EventInFlight.NONE : inFlight;
        c.sipiVector = Math.max(e.startupVector(), 0);
        c.unattend(
                Cpu.ATTENTION_NMI
                        | Cpu.ATTENTION_SECOND_NMI
                        | Cpu.ATTENTION_INIT
                        | Cpu.ATTENTION_SIPI);
        c.attend(
                (e.nmiPending() ? Cpu.ATTENTION_NMI : 0)
                        | (e.initPending() ? Cpu.ATTENTION_INIT : 0)
                        | (e.startupVector() >= 0 ? Cpu.ATTENTION_SIPI : 0)
                        | (c.interruptShadow || trap ? Cpu.ATTENTION_DEBUG : 0));
    }

    private static void restoreSegments(Cpu c, SegmentRegisters s) {
        segment(c, Cpu.ES, s.es());
        segment(c, Cpu.CS, s.cs());
        segment(c, Cpu.SS, s.ss());
        segment(c, Cpu.DS, s.ds());
        segment(c, Cpu.FS, s.fs());
        segment(c, Cpu.GS, s.gs());
        segment(c, Cpu.LDTR, s.ldtr());
        segment(c, Cpu.TR, s.tr());
        c.gdtBase = s.gdt().base();
        c.gdtLimit = s.gdt().limit();
        c.idtBase = s.idt().base();
        c.idtLimit = s.idt().limit();
    }

    private static void segment(Cpu c, int number, SegmentState s) {
        c.selector[number] = s.selector();
        c.base[number] = s.base();
        c.limit[number] = s.limit();
        c.attributes[number] = s.attributes();
    }

    private static Bytes saveVectors(Cpu c) {
        long components = XsaveLayout.components(c.cpuid.features());
        ByteBuffer b =
                ByteBuffer.allocate(XsaveLayout.standardSize(components))
                        .order(ByteOrder.LITTLE_ENDIAN);
        X87 x = c.x87;
        b.putShort(0, (short) x.control);
        b.putShort(2, (short) (x.status & ~0x3800 | x.top << 11));
        b.put(4, (byte) ~x.empty);
        b.putShort(6, (short) x.lastOpcode);
        b.putLong(8, x.lastInstruction);
        b.putLong(16, x.lastData);
        b.putInt(MXCSR, c.mxcsr);
        b.putInt(MXCSR_MASK, 0xffff);
        for (int k = 0; k < 8; k++) {
            int physical = x.top + k & 7;
            b.putLong(X87_REGISTERS + 16 * k, x.significand[physical]);
            b.putShort(X87_REGISTERS + 16 * k + 8, (short) x.signExponent[physical]);
        }
        for (int k = 0; k < 16; k++) {
            b.putLong(XMM + 16 * k, c.vec[k * Cpu.VEC_STRIDE]);
            b.putLong(XMM + 16 * k + 8, c.vec[k * Cpu.VEC_STRIDE + 1]);
        }
        if ((components >> XsaveLayout.AVX & 1) != 0) {
            int at = XsaveLayout.offset(XsaveLayout.AVX);
            for (int k = 0; k < 16; k++) {
                b.putLong(at + 16 * k, c.vec[k * Cpu.VEC_STRIDE + 2]);
                b.putLong(at + 16 * k + 8, c.vec[k * Cpu.VEC_STRIDE + 3]);
            }
        }
        if ((components >> XsaveLayout.PKRU & 1) != 0) {
            b.putInt(XsaveLayout.offset(XsaveLayout.PKRU), c.pkru);
        }
        b.putLong(XsaveLayout.HEADER, components);
        return Bytes.of(b.array());
    }

    private static void restoreVectors(Cpu c, ByteBuffer b) {
        long components =
                b.getLong(XsaveLayout.HEADER) & XsaveLayout.components(c.cpuid.features());
        boolean x87 = (components & 1) != 0;
        X87 x = c.x87;
        x.control = x87 ? b.getShort(0) & 0xffff : 0x37f;
        int status = x87 ? b.getShort(2) & 0xffff : 0;
        x.status = status & ~0x3800;
        x.top = status >> 11 & 7;
        x.empty = x87 ? ~b.get(4) & 0xff : 0xff;
        x.lastOpcode = x87 ? b.getShort(6) & 0x7ff : 0;
        x.lastInstruction = x87 ? b.getLong(8) : 0;
        x.lastInstructionSelector = 0;
        x.lastData = x87 ? b.getLong(16) : 0;
        x.lastDataSelector = 0;
        for (int k = 0; k < 8; k++) {
            int physical = x.top + k & 7;
            x.significand[physical] = x87 ? b.getLong(X87_REGISTERS + 16 * k) : 0;
            x.signExponent[physical] = x87 ? b.getShort(X87_REGISTERS + 16 * k + 8) & 0xffff : 0;
        }
        Arrays.fill(c.vec, 0);
        boolean sse = (components >> XsaveLayout.SSE & 1) != 0;
        boolean avx = (components >> XsaveLayout.AVX & 1) != 0;
        c.mxcsr = sse || avx ? b.getInt(MXCSR) & 0xffff : 0x1f80;
        for (int k = 0; k < 16; k++) {
            if (sse) {
                c.vec[k * Cpu.VEC_STRIDE] = b.getLong(XMM + 16 * k);
                c.vec[k * Cpu.VEC_STRIDE + 1] = b.getLong(XMM + 16 * k + 8);
            }
            if (avx) {
                int at = XsaveLayout.offset(XsaveLayout.AVX) + 16 * k;
                c.vec[k * Cpu.VEC_STRIDE + 2] = b.getLong(at);
                c.vec[k * Cpu.VEC_STRIDE + 3] = b.getLong(at + 8);
            }
        }
        c.pkru =
                (components >> XsaveLayout.PKRU & 1) != 0
                        ? b.getInt(XsaveLayout.offset(XsaveLayout.PKRU))
                        : 0;
    }
}
