package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Operand;
import io.queztl.emulator.decode.Row;

/** Finds the operands of guest instructions and writes their bytes with other registers. */
abstract class Encoder {
    /** From here on a register number means AH, CH, DH or BH. */
    static final int HIGH = 20;

    final Draft d;
    final Assembler a;

    // Where the instruction that is written has its operands.
    int reg;
    int rm;
    int vvvv;

    /**
     * Where the memory operand is in the host: the sum of these two registers and {@link #offset};
     * without one {@code base} is NONE.
     */
    int base;

    int index = NONE;
    int offset;

    Encoder(Draft d) {
        this.d = d;
        this.a = d.a;
    }

    /** The linear address of the memory operand, in rax; changes rcx and flags. */
    void address(Insn i) {
        offset(i, RAX);
        if (i.segment != Cpu.FS && i.segment != Cpu.GS) {
            return;
        }
        boolean fs = i.segment == Cpu.FS;
        if (d.word == 4) {
            a.frame(0xF6, 1, 0, Frame.INTERRUPTS); // test byte [rsp + INTERRUPTS], OPEN_FS
            a.int8(fs ? Frame.OPEN_FS : Frame.OPEN_GS);
            a.jumpIf(Assembler.EQUAL, d.slow());
        }
        a.frame(Assembler.ADD, d.word, RAX, fs ? Frame.FS : Frame.GS);
    }

    /** Whether the code can find an instruction's memory operand, if it has one. */
    boolean reaches(Insn i) {
        if (!i.mem) {
            return true;
        }
        if (d.word == 4) {
            // A code segment may not be written.
            return i.addressSize == 4 && i.segment != Cpu.CS;
        }
        long displacement = i.displacement + (i.base == Cpu.BLOCK_RIP ? d.distance : 0);
        return (int) displacement == displacement;
    }

    /** The register that has the memory operand's offset in its segment; else as below in rax. */
    int offset(Insn i) {
        boolean plain = i.index == Cpu.ZERO && i.displacement == 0 && i.addressSize == 8;
        int b = plain && i.base < Cpu.ZERO ? Draft.host(i.base) : NONE;
        if (b != NONE) {
            return b;
        }
        offset(i, RAX);
        return RAX;
    }

    /** The memory operand's offset in its segment; may change rcx, leaves flags alone. */
    void offset(Insn i, int target) {
        int size = i.addressSize;
        if (i.base == Cpu.BLOCK_RIP) {
            d.loadRip(target, d.distance + (int) i.displacement);
            if (size == 4) {
                a.registers(LOAD, 4, target, target);
            }
        } else {
            effective(i, target, size);
        }
    }

    /** The effective address without its segment; may change rcx, leaves flags alone. */
    void effective(Insn i, int target, int size) {
        int b = i.base == Cpu.ZERO ? NONE : Draft.host(i.base);
        int x = i.index == Cpu.ZERO ? NONE : Draft.host(i.index);
        if (i.base != Cpu.ZERO && b == NONE) {
            d.load(RAX, i.base);
            b = RAX;
        }
        if (i.index != Cpu.ZERO && x == NONE) {
            d.load(RCX, i.index);
            x = RCX;
        }
        int displacement = (int) i.displacement;
        if (x != NONE || displacement != 0 || b == NONE) {
            a.memory(LEA, size, target, b, x, i.scale, displacement);
        } else if (b != target || size == 4) {
            a.registers(LOAD, size, target, b);
        }
    }

    /**
     * Finds the memory operand in the host, at {@link #base}, {@link #index} and {@link #offset};
     * changes rax, rcx and flags. Most often the guest's own register is the base, and rax is free.
     *
     * @param low the registers must be among the first eight
     */
    void locate(Insn i, boolean write, boolean low) {
        int n = memoryOperand(i);
        int size = i.wide ? 32 : i.operandSize(n);
        int alignment = alignment(i, n);
        base = RAX;
        offset = 0;
        if (i.segment == Cpu.FS
                || i.segment == Cpu.GS
                || i.base == Cpu.BLOCK_RIP && i.addressSize != 8
                || i.index != Cpu.ZERO && (isInFrame(i.index) || isInFrame(i.base))) {
            address(i);
            d.translate(size, write, alignment);
            index = NONE;
            return;
        }
        offset(i, RAX);
        d.distance(size, write, alignment);
        index = RCX;
        if (i.addressSize != 8 || i.index != Cpu.ZERO || i.base == Cpu.ZERO) {
            effective(i, RAX, i.addressSize);
        } else if (i.base == Cpu.BLOCK_RIP) {
            a.frame(LOAD, 8, RAX, Frame.BASE);
            offset = d.distance + (int) i.displacement;
        } else {
            offset = (int) i.displacement;
            if (low || isInFrame(i.base)) {
                d.load(RAX, i.base);
            } else {
                base = Draft.host(i.base);
            }
        }
    }

    private static boolean isInFrame(int register) {
        return register < Cpu.ZERO && Draft.host(register) == NONE;
    }

    /** Puts the address that {@link #locate} has found into one register; leaves flags alone. */
    void join(int register) {
        if (index != NONE || offset != 0) {
            a.memory(LEA, 8, register, base, index, 0, offset);
        } else if (base != register) {
            a.registers(LOAD, 8, register, base);
        }
        base = register;
        index = NONE;
        offset = 0;
    }

    private static int memoryOperand(Insn i) {
        int n = 0;
        while (n < i.row.operands.size() - 1 && !isMemory(i, n)) {
            n++;
        }
        return n;
    }

    private static int alignment(Insn i, int n) {
        Operand o = i.row.operands.get(n);
        boolean aligned = i.row.semantics.endsWith("Aligned");
        boolean needed = o.aligned() || o.kind() == Operand.Kind.MEMORY && i.operandSize(n) == 16;
        // Intel's CPUs fault on an unaligned operand of SHA; the interpreter, like AMD's, does not.
        needed |= i.row.semantics.startsWith("Sha.");
        return aligned || !i.vex && needed ? i.wide ? 32 : 16 : 1;
    }

    /** The host's address of the memory operand, in rax. */
    void memory(Insn i, boolean write) {
        int n = memoryOperand(i);
        address(i);
        d.translate(i.wide ? 32 : i.operandSize(n), write, alignment(i, n));
    }

    /** Where a jump or call to a computed address goes, in rax; changes rcx and flags. */
    void target(Insn i) {
        if (i.mem) {
            memory(i, false);
            a.memory(LOAD, d.word, RAX, RAX, 0);
        } else {
            d.load(RAX, i.rm, d.word);
        }
    }

    /**
     * Writes the instruction's bytes with {@link #reg}, {@link #rm} or memory at {@link #base}, and
     * {@link #vvvv}.
     *
     * @param other an opcode in place of the row's, or 0
     */
    void encode(Insn i, int other, boolean high) {
        Row row = i.row;
        int opcode = other != 0 ? other : row.opcode;
        int x = base == NONE ? rm : base;
        if (i.vex) {
            int pp =
                    switch (row.prefix) {
                        case P66 -> 1;
                        case PF3 -> 2;
                        case PF2 -> 3;
                        default -> 0;
                    };
            int v = row.hasVvvv ? vvvv : 0;
            int w = row.w >= 0 ? row.w : i.rex >> 3 & 1;
            a.int8(0xC4);
            a.int8((Assembler.bit(reg) << 7 | 1 << 6 | Assembler.bit(x) << 5) ^ 0xA0 | row.map);
            a.int8(w << 7 | (v ^ 15) << 3 | (i.wide ? 4 : 0) | pp);
        } else {
            if (i.lock) {
                a.int8(0xF0);
            }
            if (i.operandPrefix || row.prefix == Row.Prefix.P66) {
                a.int8(0x66);
            }
            if (row.prefix == Row.Prefix.PF3 || row.prefix == Row.Prefix.PF2) {
                a.int8(row.prefix == Row.Prefix.PF3 ? 0xF3 : 0xF2);
            }
            int rex = i.rex & 8 | (row.plusR ? 0 : Assembler.bit(reg) << 2) | Assembler.bit(x);
            if (!high && (rex != 0 || hasByteRegister(i))) {
                a.int8(0x40 | rex);
            }
            if (row.map != 0) {
                a.int8(0x0F);
            }
            if (row.map > 1) {
                a.int8(row.map == 2 ? 0x38 : 0x3A);
            }
        }
        a.int8(row.plusR ? opcode | rm & 7 : opcode);
        if (!row.plusR && (row.hasModrm || other != 0)) {
            if (base == NONE) {
                a.int8(0xC0 | (reg & 7) << 3 | rm & 7);
            } else {
                a.operand(reg, base, index, 0, offset);
            }
        }
        immediate(i);
    }

    static boolean hasByteRegister(Insn i) {
        int n = 0;
        for (Operand o : i.row.operandArray) {
            if (i.operandSize(n++) == 1 || o.size() == 1) {
                return true;
            }
        }
        return false;
    }

    void immediate(Insn i) {
        for (Operand o : i.row.operandArray) {
            if (o.kind() != Operand.Kind.IMMEDIATE) {
                continue;
            }
            int size =
                    switch (o.size()) {
                        case Operand.V -> i.operandSize;
                        case Operand.Z -> Math.min(i.operandSize, 4);
                        default -> o.size();
                    };
            switch (size) {
                case 1 ->
                        a.int8((int) i.immediate & (d.word == 4 && namesRegister(i) ? 0x7F : 0xFF));
                case 2 -> a.int16((int) i.immediate);
                case 4 -> a.int32((int) i.immediate);
                default -> a.int64(i.immediate);
            }
        }
    }

    /** Whether the immediate has the number of a vector register: 32-bit code has eight. */
    private static boolean namesRegister(Insn i) {
        return i.vex && i.row.map == 3 && i.row.opcode >= 0x4A && i.row.opcode <= 0x4C;
    }

    static boolean isMemory(Insn i, int n) {
        return switch (i.row.operands.get(n).kind()) {
            case RM, VEC_RM, MEMORY, MMX_RM -> true;
            default -> false;
        };
    }
}
