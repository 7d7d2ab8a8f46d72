package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.LOAD_ZERO_EXTENDED_16;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;

/**
 * Writes SYSCALL and SYSRET of 64-bit code, and STAC and CLAC: what changes which pages may be
 * touched, and so the {@link Frame}. {@link HostCpu} tells the vCPU once its code is left.
 */
final class PrivilegeBranches {
    /** What SYSRET takes of r11 besides the arithmetic flags. */
    private static final int RETURNED = 0x3C7FD7 & ~Flags.ARITHMETIC;

    /** The arithmetic flags that LAHF has. */
    private static final int LOW_FLAGS = Flags.ARITHMETIC & 0xFF;

    private static final int OF_BIT = 11;
    private static final int R11 = 8 * 11;
    private static final int TEST = 0xF7,
            AND_TO = 0x21,
            OR = 0x0B,
            ADD_TO = 0x01,
            SUBTRACT_FROM = 0x29;

    private final Draft d;
    private final Assembler a;
    private final Branches branches;

    PrivilegeBranches(Draft d, Branches branches) {
        this.d = d;
        this.a = d.a;
        this.branches = branches;
    }

    private void test(int offset, int bits) {
        a.frame(TEST, 4, 0, offset);
        a.int32(bits);
    }

    /** Leaves it to the interpreter if one of the bits is clear that allow a switch at all. */
    private void require(int bit) {
        test(Frame.INTERRUPTS, bit);
        a.jumpIf(EQUAL, d.slow());
    }

    /** SYSCALL; {@code next} is the distance of the instruction after it. */
    boolean call(int next) {
        if (d.word != 8) {
            return false;
        }
        d.clobber();
        require(Frame.GATES);
        // From user mode, with nothing unusual in RFLAGS or in the x87, whose pointers name CS.
        test(Frame.INTERRUPTS, Frame.SUPERVISOR);
        a.jumpIf(NOT_EQUAL, d.slow());
        test(Frame.SYSTEM_FLAGS, Flags.AC | Flags.RF);
        a.jumpIf(NOT_EQUAL, d.slow());
        test(Frame.VECTORS, Frame.X87);
        a.jumpIf(NOT_EQUAL, d.slow());
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RAX, Frame.FLAGS);
        a.registers(LOAD, 4, RCX, RAX);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, 8
        a.int8(8);
        a.immediate(4, 4, RCX, LOW_FLAGS);
        a.immediate(4, 4, RAX, 1);
        a.registers(0xC1, 4, 4, RAX); // shl eax, 11
        a.int8(OF_BIT);
        a.registers(OR, 4, RCX, RAX);
        a.frame(OR, 4, RCX, Frame.SYSTEM_FLAGS);
        a.frame(STORE, 8, RCX, R11);
        d.loadRip(RAX, next);
        d.store(Cpu.RCX, RAX);
        a.frame(LOAD, 4, RAX, Frame.KEPT_FLAGS);
        a.frame(AND_TO, 4, RAX, Frame.SYSTEM_FLAGS);
        a.frame(LOAD, 4, RAX, Frame.KEPT_ARITHMETIC);
        a.frame(AND_TO, 2, RAX, Frame.FLAGS);
        a.frame(0x81, 4, 1, Frame.INTERRUPTS); // or
        a.int32(Frame.SUPERVISOR | Frame.MAY_CLEAR);
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RAX, Frame.SYSTEM_STACK);
        a.frame(STORE, 2, RAX, Frame.SELECTORS + 2 * Cpu.SS);
        count(ADD_TO);
        a.frame(0xFF, 8, 0, Frame.CALLS); // inc
        go(Frame.CALLED, Frame.CLOSED_FRAME);
        a.frame(LOAD, 8, RAX, Frame.SYSTEM_TARGET);
        branches.toAnotherRegion();
        return true;
    }

    /** SYSRET to 64-bit code. */
    boolean sysret(Insn i) {
        if (d.word != 8 || i.operandSize != 8) {
            return false;
        }
        d.clobber();
        require(Frame.GATES);
        require(Frame.SUPERVISOR);
        require(Frame.MAY_SET);
        test(Frame.VECTORS, Frame.X87);
        a.jumpIf(NOT_EQUAL, d.slow());
        test(R11, Flags.TF | Flags.AC);
        a.jumpIf(NOT_EQUAL, d.slow());
        a.frame(LOAD, 4, RAX, R11);
        a.registers(LOAD, 4, RCX, RAX);
        a.immediate(4, 4, RCX, LOW_FLAGS);
        a.registers(0xC1, 4, 4, RCX); // shl ecx, 8
        a.int8(8);
        a.registers(0xC1, 4, 5, RAX); // shr eax, 11
        a.int8(OF_BIT);
        a.immediate(4, 4, RAX, 1);
        a.registers(OR, 4, RCX, RAX);
        a.frame(STORE, 2, RCX, Frame.FLAGS);
        a.frame(LOAD, 4, RAX, R11);
        a.immediate(4, 4, RAX, RETURNED);
        a.immediate(1, 4, RAX, 2); // bit 1 is always set
        a.frame(STORE, 4, RAX, Frame.SYSTEM_FLAGS);
        a.frame(0x81, 4, 4, Frame.INTERRUPTS); // and
        a.int32(~(Frame.SUPERVISOR | Frame.MAY_CLEAR));
        count(SUBTRACT_FROM);
        go(Frame.RETURNED, Frame.USER_FRAME);
        d.load(RAX, Cpu.RCX);
        branches.toAnotherRegion();
        return true;
    }

    private void count(int operation) {
        a.frame(LOAD, 8, RAX, Frame.COUNT);
        a.frame(operation, 8, RAX, Frame.USER_COUNT);
    }

    private void go(int how, int frame) {
        a.frame(0xC7, 4, 0, Frame.SWITCHED); // mov dword [rsp + SWITCHED], how
        a.int32(how);
        a.frame(LOAD, 8, RSP, frame);
    }

    /** STAC or CLAC. */
    boolean access(boolean open) {
        if (d.word != 8) {
            return false;
        }
        d.clobber();
        require(Frame.ACCESS);
        require(Frame.SUPERVISOR);
        a.frame(0x81, 4, open ? 1 : 4, Frame.SYSTEM_FLAGS); // or, and
        a.int32(open ? Flags.AC : ~Flags.AC);
        a.frame(LOAD, 8, RSP, open ? Frame.OPEN_FRAME : Frame.CLOSED_FRAME);
        return true;
    }
}
