package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.MAP_0F;
import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;

/** Writes integer and x87 instructions that take more than other registers. */
final class IntegerOperations extends Encoder {
    IntegerOperations(Draft d) {
        super(d);
    }

    boolean lea(Insn i) {
        if (i.operandSize == 2) {
            return false;
        }
        if (i.base == Cpu.BLOCK_RIP || i.addressSize != 8 && i.operandSize != 4) {
            long displacement = i.displacement;
            if (i.base == Cpu.BLOCK_RIP) {
                d.loadRip(RAX, d.distance + (int) displacement);
            } else {
                effective(i, RAX, i.operandSize == 4 ? 4 : 8);
            }
            if (i.addressSize == 4 || i.operandSize == 4) {
                a.registers(LOAD, 4, RAX, RAX);
            }
            d.store(i.reg, RAX);
            return true;
        }
        int h = Draft.host(i.reg);
        effective(i, h == NONE ? RAX : h, i.operandSize);
        if (h == NONE) {
            d.store(i.reg, RAX);
        }
        return true;
    }

    /** ADD AL, Ib and its like, as ADD Eb, Ib. */
    boolean accumulator(Insn i, Rule r) {
        int flags = r.flags(i);
        if ((flags & Rule.READS) != 0) {
            d.loadFlags();
        }
        boolean test = i.row.opcode >= 0xA8;
        boolean small = (i.row.opcode & 1) == 0;
        reg = test ? 0 : i.row.opcode >> 3 & 7;
        rm = Draft.host(Cpu.RAX);
        base = NONE;
        encode(i, test ? (small ? 0xF6 : 0xF7) : small ? 0x80 : 0x81, false);
        d.flagsChanged();
        return true;
    }

    /** XCHG with the accumulator; NOP is one of them. */
    boolean exchange(Insn i) {
        if (i.rm == Cpu.RAX && (i.rex & 1) == 0) {
            return true;
        }
        int h = Draft.host(i.rm);
        if (h != NONE) {
            a.registers(0x87, i.operandSize, Draft.host(Cpu.RAX), h);
            return true;
        }
        d.load(RAX, i.rm);
        a.registers(0x87, i.operandSize, Draft.host(Cpu.RAX), RAX);
        d.store(i.rm, RAX);
        return true;
    }

    /** INC and DEC as 32-bit code has them, in one byte. */
    boolean increment(Insn i) {
        if (d.seenAfter) {
            d.loadFlags();
        }
        int digit = i.row.semantics.equals("Alu.inc") ? 0 : 1;
        a.registers(0xFF, i.operandSize, digit, Draft.host(i.rm));
        d.flagsChanged();
        return true;
    }

    /** MOV between the accumulator and an address that the instruction holds. */
    boolean absolute(Insn i) {
        boolean store = (i.row.opcode & 2) != 0;
        int size = i.operandSize(0);
        d.clobber();
        memory(i, store);
        int opcode = (store ? STORE : LOAD) - (size == 1 ? 1 : 0);
        a.memory(opcode, size, Draft.host(Cpu.RAX), RAX, 0);
        return true;
    }

    boolean compareAndExchange(Insn i) {
        int source = i.register(1);
        int target = i.mem ? 0 : i.register(0);
        boolean borrows = source < HIGH && Draft.host(source) == NONE;
        if (source >= HIGH || borrows && !i.mem) {
            return false;
        }
        if (target >= HIGH || !i.mem && Draft.host(target) == NONE) {
            return false;
        }
        if (i.mem) {
            d.clobber();
            memory(i, true);
            a.registers(LOAD, 8, RCX, RAX);
            base = RCX;
            offset = 0;
        } else {
            base = NONE;
            rm = Draft.host(target);
            if (rm == Draft.host(Cpu.RAX)) {
                return false;
            }
        }
        if (source == Cpu.RAX && !i.mem) {
            return false;
        }
        reg = borrows ? RDX : Draft.host(source);
        if (borrows) {
            a.frame(STORE, 8, RDX, Frame.TEMPORARY);
            d.load(RDX, source);
        }
        d.load(RAX, Cpu.RAX);
        encode(i, 0, false);
        if (borrows) {
            a.frame(LOAD, 8, RDX, Frame.TEMPORARY);
        }
        d.store(Cpu.RAX, RAX);
        d.flagsChanged();
        return true;
    }

    /** CMPXCHG8B and CMPXCHG16B. */
    boolean comparePair(Insn i) {
        int size = i.operandSize(0);
        d.clobber();
        address(i);
        d.translate(size, true, size == 16 ? 16 : 1);
        a.frame(STORE, 8, RSI, Frame.TEMPORARY);
        a.registers(LOAD, 8, RSI, RAX);
        if (d.seenAfter) {
            d.loadFlags();
        }
        d.load(RAX, Cpu.RAX);
        d.load(RCX, Cpu.RCX);
        base = RSI;
        offset = 0;
        reg = i.row.digit;
        encode(i, 0, false);
        d.store(Cpu.RAX, RAX);
        a.frame(LOAD, 8, RSI, Frame.TEMPORARY);
        d.flagsChanged();
        return true;
    }

    /** BT, BTS, BTR and BTC with a register that counts bits from the address on. */
    boolean bitString(Insn i) {
        int size = i.size;
        if (size == 2) {
            return false;
        }
        int index = i.register(1);
        d.clobber();
        address(i);
        d.load(RCX, index);
        if (size == 4) {
            a.registers(0x63, 8, RCX, RCX); // movsxd rcx, ecx
        }
        a.registers(0xC1, 8, 7, RCX); // sar rcx, 3
        a.int8(3);
        a.immediate(4, 8, RCX, -size);
        a.registers(Assembler.ADD, d.word, RAX, RCX);
        d.translate(size, !i.row.mnemonic.equals("BT"), 1);
        d.load(RCX, index);
        a.immediate(4, 4, RCX, 8 * size - 1);
        if (d.seenAfter) {
            a.frame(STORE, 8, RAX, Frame.TEMPORARY);
            d.loadFlags();
            a.frame(LOAD, 8, RAX, Frame.TEMPORARY);
        }
        reg = RCX;
        base = RAX;
        offset = 0;
        encode(i, 0, false);
        d.flagsChanged();
        return true;
    }

    /** CBW, CWDE, CDQE. */
    boolean signExtend(Insn i) {
        int h = Draft.host(Cpu.RAX);
        int opcode =
                switch (i.operandSize) {
                    case 8 -> 0x63;
                    case 4 -> MAP_0F | 0xBF;
                    default -> MAP_0F | 0xBE;
                };
        a.registers(opcode, i.operandSize, h, h);
        return true;
    }

    /** CWD, CDQ, CQO. */
    boolean sign(Insn i) {
        d.load(RAX, Cpu.RAX);
        if (i.operandSize != 4) {
            a.int8(i.operandSize == 8 ? 0x48 : 0x66);
        }
        a.int8(0x99);
        return true;
    }

    /** MUL and IMUL with one operand. */
    boolean multiply(Insn i) {
        if (!i.mem && i.register(0) >= HIGH) {
            return false;
        }
        if (i.mem) {
            d.clobber();
            memory(i, false);
            a.registers(LOAD, 8, RCX, RAX);
            base = RCX;
            offset = 0;
        } else {
            source(i.register(0));
        }
        if (d.seenAfter) {
            d.loadFlags();
        }
        reg = i.row.digit;
        d.load(RAX, Cpu.RAX);
        encode(i, 0, false);
        d.store(Cpu.RAX, RAX);
        d.flagsChanged();
        return true;
    }

    /** An operand that is only read: a register, or where the frame has it. */
    private void source(int guest) {
        rm = Draft.host(guest);
        base = NONE;
        if (rm == NONE) {
            base = Assembler.RSP;
            offset = 8 * guest;
        }
    }

    /** DIV and IDIV, after a look whether they would fault. */
    boolean divide(Insn i, Rule r) {
        int size = i.size;
        if (size < 4) {
            return false;
        }
        d.clobber();
        if (i.mem) {
            memory(i, false);
            a.memory(LOAD, size, RCX, RAX, 0);
        } else {
            d.load(RCX, i.register(0));
        }
        if (r.way == Rule.Way.DIVIDE) {
            a.registers(Assembler.CMP, size, RDX, RCX);
            a.jumpIf(Assembler.ABOVE_OR_EQUAL, d.slow());
        } else {
            // The upper half must be the sign of the lower, and the divisor neither 0 nor -1.
            d.load(RAX, Cpu.RAX);
            a.registers(0xC1, size, 7, RAX);
            a.int8(8 * size - 1);
            a.registers(Assembler.CMP, size, RAX, RDX);
            a.jumpIf(NOT_EQUAL, d.slow());
            a.memory(LEA, size, RAX, RCX, 1);
            a.immediate(7, size, RAX, 1);
            a.jumpIf(Assembler.BELOW_OR_EQUAL, d.slow());
        }
        if (d.seenAfter) {
            d.loadFlags();
        }
        d.load(RAX, Cpu.RAX);
        a.registers(0xF7, size, i.row.digit, RCX);
        d.store(Cpu.RAX, RAX);
        d.flagsChanged();
        return true;
    }

    /** FLDCW, if it leaves all exceptions masked. */
    boolean x87Control(Insn i, Rule r) {
        d.useVectors(r.vectors);
        d.clobber();
        memory(i, false);
        a.memory(Assembler.LOAD_ZERO_EXTENDED_16, 4, RCX, RAX, 0);
        a.immediate(4, 4, RCX, 0x3F);
        a.immediate(7, 4, RCX, 0x3F);
        a.jumpIf(NOT_EQUAL, d.slow());
        a.memory(0xD9, 4, 5, RAX, 0);
        return true;
    }

    /** FNSTSW AX. */
    boolean x87Status(Insn i, Rule r) {
        d.useVectors(r.vectors);
        d.load(RAX, Cpu.RAX);
        a.int16(0xE0DF);
        d.store(Cpu.RAX, RAX);
        return true;
    }

    /** After PCMPISTRI, which leaves its result in rcx. */
    boolean index() {
        d.store(Cpu.RCX, RCX);
        return true;
    }
}
