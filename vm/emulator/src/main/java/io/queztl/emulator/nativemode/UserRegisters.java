package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.X87;
import io.queztl.emulator.mmu.RawMemory;
import java.lang.foreign.MemorySegment;

/**
 * Copies a vCPU's registers into the input of a sandboxed process, and back from its signal frame
 * (Linux, {@code struct rt_sigframe}; SDM volume 1, 13.4). Guest code can write to that frame, so
 * nothing is taken from it that user mode could not set anyway.
 */
final class UserRegisters {
    /** The XSAVE components that guests have: x87, SSE and AVX. */
    static final int COMPONENTS = 7;

    private static final int FPU = 1, SSE = 2, AVX = 4, AVX512 = 0xE0;

    // Offsets in an XSAVE area.
    private static final int MXCSR = 24, XMM = 160, STATE_BYTES = 480, IN_USE = 512, YMM = 576;

    /** The part of the area that has only state of AVX-512, in Intel's layout and in AMD's. */
    private static final int AVX512_START = 832, AVX512_END = 2432;

    private static final int MXCSR_BITS = 0xffff;
    private static final int USER_FLAGS =
            Flags.ARITHMETIC | Flags.TF | Flags.DF | Flags.NT | Flags.AC | Flags.ID;

    private static final RawMemory HOST = RawMemory.HOST;

    private final long input;
    private final long frame;
    private final long state;
    private final boolean hasAvx512;

    /**
     * The executor's last report: the bases of FS and GS, its selectors, and the frame's address.
     */
    private final long[] report;

    /** Finds the signal frame by the executor's first report, which no guest code has preceded. */
    UserRegisters(MemorySegment slot, long[] report) {
        this.report = report;
        input = slot.address() + StubLayout.INPUT;
        frame = slot.asSlice(report[3] - StubLayout.SLOT, SignalFrame.BYTES).address();
        long offset = HOST.getLong(frame + SignalFrame.STATE_POINTER) - StubLayout.SLOT;
        if (offset + AVX512_START > slot.byteSize()) {
            throw new SandboxException("the host lacks XSAVE or AVX", null);
        }
        state = slot.asSlice(offset, AVX512_START).address();
        hasAvx512 =
                HOST.getInt(state + STATE_BYTES) >= AVX512_END
                        && offset + AVX512_END <= slot.byteSize();
        HOST.putLong(input + StubLayout.STUB_FLAGS, 2);
        HOST.putLong(input + StubLayout.CS, StubLayout.USER_CODE);
        HOST.putLong(input + StubLayout.SS, StubLayout.USER_STACK);
    }

    /** Prepares a start at an address, with the other registers of the previous start. */
    void startAt(long rip, int flags) {
        HOST.putLong(input + StubLayout.RIP, rip);
        HOST.putLong(input + StubLayout.FLAGS, flags);
        HOST.putInt(frame + SignalFrame.SIGNAL, 0);
    }

    /** Prepares a start with the vCPU's registers. */
    void send(Cpu c) {
        long[] r = c.r;
        for (int n = 0; n < SignalFrame.GENERAL.length; n++) {
            HOST.putLong(input + StubLayout.REGISTERS + 8L * n, r[n]);
        }
        HOST.putLong(input + StubLayout.RSP, r[Cpu.RSP]);
        HOST.putLong(input + StubLayout.FS_BASE, c.base[Cpu.FS]);
        HOST.putLong(input + StubLayout.GS_BASE, c.base[Cpu.GS]);
        startAt(c.rip, c.rflags());
        long area = input + StubLayout.VECTORS;
        long[] v = c.vec;
        long upper = 0;
        for (int n = 0; n < 16; n++) {
            int at = n * Cpu.VEC_STRIDE;
            update(area + XMM + 16L * n, v[at]);
            update(area + XMM + 16L * n + 8, v[at + 1]);
            update(area + YMM + 16L * n, v[at + 2]);
            update(area + YMM + 16L * n + 8, v[at + 3]);
            upper |= v[at + 2] | v[at + 3];
        }
        HOST.putInt(area + MXCSR, c.mxcsr & MXCSR_BITS);
        sendX87(c.x87, area);
        // SSE code is slower while the CPU takes the upper halves for used.
        update(area + IN_USE, FPU | SSE | (upper == 0 ? 0 : AVX));
    }

    /** A write would take the cache line from an executor on another CPU. */
    private static void update(long address, long value) {
        if (HOST.getLong(address) != value) {
            HOST.putLong(address, value);
        }
    }

    private static void sendX87(X87 x, long area) {
        x.writeImage(area);
        HOST.putShort(area + 6, (short) x.lastOpcode);
        HOST.putLong(area + 8, x.lastInstruction);
        HOST.putLong(area + 16, x.lastData);
    }

    /** The signal that has stopped guest code; 0 if one came before its first instruction. */
    int signal() {
        return HOST.getInt(frame + SignalFrame.SIGNAL);
    }

    long rip() {
        return HOST.getLong(frame + SignalFrame.RIP);
    }

    /** The exception that has caused the signal, if one has. */
    int vector() {
        return HOST.getInt(frame + SignalFrame.VECTOR);
    }

    int errorCode() {
        return HOST.getInt(frame + SignalFrame.ERROR);
    }

    /** The address of a page fault. */
    long faultAddress() {
        return HOST.getLong(frame + SignalFrame.CR2);
    }

    /** The address that SIGSYS names for a system call. */
    long callAddress() {
        return HOST.getLong(frame + SignalFrame.CALL_ADDRESS);
    }

    int codeSelector() {
        return HOST.getShort(frame + SignalFrame.CS) & 0xffff;
    }

    /** The selectors of {@link Stub#SEGMENTS}, 16 bits each. */
    long dataSelectors() {
        return report[2];
    }

    /** Gives the vCPU the registers with which guest code has stopped, but for the segments. */
    void receive(Cpu c) {
        long[] r = c.r;
        for (int n = 0; n < SignalFrame.GENERAL.length; n++) {
            r[n] = HOST.getLong(frame + SignalFrame.GENERAL[n]);
        }
        c.rip = canonical(rip());
        c.rflags(c.systemFlags & ~USER_FLAGS | HOST.getInt(frame + SignalFrame.FLAGS) & USER_FLAGS);
        receiveBases(c);
        long used = HOST.getLong(state + IN_USE);
        long lower = (used & SSE) == 0 ? 0 : -1;
        long upper = (used & AVX) == 0 ? 0 : -1;
        long[] v = c.vec;
        for (int n = 0; n < 16; n++) {
            int at = n * Cpu.VEC_STRIDE;
            v[at] = HOST.getLong(state + XMM + 16L * n) & lower;
            v[at + 1] = HOST.getLong(state + XMM + 16L * n + 8) & lower;
            v[at + 2] = HOST.getLong(state + YMM + 16L * n) & upper;
            v[at + 3] = HOST.getLong(state + YMM + 16L * n + 8) & upper;
        }
        c.mxcsr = HOST.getInt(state + MXCSR) & MXCSR_BITS;
        c.x87.readImage(state);
        long instruction = HOST.getLong(state + 8);
        // Some CPUs save the pointers only while an exception is pending.
        if (instruction != 0) {
            c.x87.lastOpcode = HOST.getShort(state + 6) & 0x7ff;
            c.x87.lastInstruction = instruction;
            c.x87.lastData = HOST.getLong(state + 16);
        }
    }

    void receiveBases(Cpu c) {
        c.base[Cpu.FS] = c.effectiveBase[Cpu.FS] = canonical(report[0]);
        c.base[Cpu.GS] = c.effectiveBase[Cpu.GS] = canonical(report[1]);
    }

    private static long canonical(long address) {
        return address << 16 >> 16;
    }

    /** Whether guest code has put anything into registers of AVX-512, which a vCPU cannot keep. */
    boolean usedAvx512() {
        if (!hasAvx512 || (HOST.getLong(state + IN_USE) & AVX512) == 0) {
            return false;
        }
        long any = 0;
        for (int at = AVX512_START; at < AVX512_END; at += Long.BYTES) {
            any |= HOST.getLong(state + at);
        }
        return any != 0;
    }
}
