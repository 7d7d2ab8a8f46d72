package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;

import io.queztl.emulator.machinecode.Assembler;

/** Writes system calls of the host as machine code. */
final class CallWriter {
    /** An argument whose register has been loaded already. */
    static final long LOADED = Long.MIN_VALUE;

    /** The registers of the arguments, in order. */
    static final int[] ARGUMENTS = {RDI, RSI, RDX, 10, 8, 9};

    private static final int TEST = 0x85, SIGN = 8;

    private final Assembler a;

    CallWriter(Assembler a) {
        this.a = a;
    }

    /** Loads a constant; leaves the flags alone. */
    void load(int register, long value) {
        boolean wide = value >>> 32 != 0;
        a.int8(0x40 | (wide ? 8 : 0) | register >> 3);
        a.int8(0xB8 | register & 7);
        if (wide) {
            a.int64(value);
        } else {
            a.int32((int) value);
        }
    }

    void copy(int target, int source) {
        a.registers(Assembler.LOAD, 8, target, source);
    }

    /** Writes a call, whose result is in rax. */
    void call(int number, long... arguments) {
        for (int n = 0; n < arguments.length; n++) {
            if (arguments[n] != LOADED) {
                load(ARGUMENTS[n], arguments[n]);
            }
        }
        load(RAX, number);
        syscall();
    }

    void syscall() {
        a.int16(0x050F);
    }

    /** Jumps if rax is negative. */
    void ifFailed(int label) {
        a.registers(TEST, 8, RAX, RAX);
        a.jumpIf(SIGN, label);
    }

    /** Jumps if a register is 0. */
    void ifZero(int register, int label) {
        a.registers(TEST, 8, register, register);
        a.jumpIf(Assembler.EQUAL, label);
    }
}
