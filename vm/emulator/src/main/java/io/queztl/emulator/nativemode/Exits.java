package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.mmu.RemotePages;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.emulator.ops.FarTransfer;
import io.queztl.emulator.ops.SegmentLoad;
import io.queztl.machine.node.PageAccess;

/**
 * Turns the signal that has ended a stretch into the vCPU's state before the instruction that has
 * caused it. The interpreter then runs that instruction, so it alone decides what the guest sees.
 */
final class Exits {
    /** What the vCPU does next. */
    enum Next {
        /** Nothing: the stretch was interrupted between two instructions. */
        CONTINUE,
        /** Interprets one instruction. */
        STEP,
        /** Maps a page, or interprets the instruction that has needed it. */
        MAP
    }

    private static final int DEBUG = 1,
            BREAKPOINT = 3,
            OVERFLOW = 4,
            INVALID_OPCODE = 6,
            PAGE_FAULT = 14;
    private static final int INT3 = 0xCC;

    /** The page of Linux's old calls, which the host emulates, and reports to filters. */
    private static final long VSYSCALL = 0xffff_ffff_ff60_0000L;

    private Exits() {}

    /**
     * Takes the registers of a process that has stopped.
     *
     * @throws GuestException if guest code has done what only the host allows
     */
    static Next finish(Cpu c, ShadowSpace space, Stub stub) {
        UserRegisters registers = space.process.registers;
        int signal = registers.signal();
        if (signal == 0 || stub.isEntering(registers.rip())) {
            return c.attention == 0 ? Next.STEP : Next.CONTINUE;
        }
        registers.receive(c);
        space.process.clock.undo(c);
        if (registers.dataSelectors() != 0 || registers.codeSelector() != StubLayout.USER_CODE) {
            loadSegments(c, registers);
        }
        if (registers.usedAvx512()) {
            // Late, but the program would go on with wrong values otherwise.
            throw c.fault(INVALID_OPCODE, GuestException.NO_ERROR_CODE);
        }
        if (Stub.interrupts(signal)) {
            return Next.CONTINUE;
        }
        if (signal == HostAbi.SIGSYS) {
            beforeCall(c, registers.callAddress());
            return Next.STEP;
        }
        switch (registers.vector()) {
            case PAGE_FAULT -> {
                // With TF or AC set, only the interpreter may run the instruction.
                return (c.systemFlags & (Flags.TF | Flags.AC)) == 0 && c.mode64
                        ? Next.MAP
                        : Next.STEP;
            }
            case DEBUG -> {
                if ((c.systemFlags & Flags.TF) != 0) {
                    c.pendingDebug |= DebugRegisters.SINGLE_STEP;
                    return Next.CONTINUE;
                }
                rewind(c, 1); // INT1
            }
            case BREAKPOINT -> rewind(c, space.hasTrap(c.rip - 1) || byteBefore(c) == INT3 ? 1 : 2);
            case OVERFLOW -> rewind(c, c.mode64 || byteBefore(c) == OVERFLOW ? 2 : 1);
            default -> {}
        }
        return Next.STEP;
    }

    private static void beforeCall(Cpu c, long address) {
        if ((address & -StubLayout.PAGE) == VSYSCALL) {
            c.rip = address;
            c.r[Cpu.RSP] -= Long.BYTES; // the host has returned to the caller
        } else {
            rewind(c, 2); // SYSCALL or INT 0x80
        }
    }

    private static void rewind(Cpu c, int bytes) {
        c.rip = (c.rip - bytes) << 16 >> 16 & c.ripMask;
    }

    private static int byteBefore(Cpu c) {
        long physical = c.mem.probe(c.rip - 1);
        if (!c.shared.memory.isRam(physical, 1)) {
            return INT3;
        }
        long offset = c.mem.ramOffset(physical);
        if (c.remote instanceof RemotePages remote) {
            remote.need(offset & -StubLayout.PAGE, false, PageAccess.NO_ADDRESS);
        }
        return (int) c.mem.ramLoad(offset, 1);
    }

    /** Repeats with the guest's descriptors what guest code has loaded from the host's. */
    private static void loadSegments(Cpu c, UserRegisters registers) {
        long selectors = registers.dataSelectors();
        for (int segment : Stub.SEGMENTS) {
            selectors = Long.rotateLeft(selectors, Short.SIZE);
            if ((short) selectors != 0) {
                SegmentLoad.load(c, segment, (int) selectors);
            }
        }
        registers.receiveBases(c);
        if (registers.codeSelector() != StubLayout.USER_CODE) {
            FarTransfer.loadUserCode(c, registers.codeSelector());
        }
    }
}
