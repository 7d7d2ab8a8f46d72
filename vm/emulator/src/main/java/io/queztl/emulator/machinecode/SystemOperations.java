package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.LOAD_ZERO_EXTENDED_16;
import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;

/** Writes instructions of the stack, of system flags, and string instructions. */
final class SystemOperations extends Encoder {
    /** A longer string instruction is interpreted, which lets interrupts in. */
    private static final int MOST_REPEATED_BYTES = 64 << 10;

    /** The next PAUSE is interpreted, which may yield the host's CPU. */
    private static final int MOST_PAUSES = 127;

    SystemOperations(Draft d) {
        super(d);
    }

    boolean push(Insn i, Rule r) {
        if (i.operandSize != d.word) {
            return false;
        }
        d.clobber();
        boolean operand = r.way == Rule.Way.PUSH_OPERAND && i.mem;
        if (operand) {
            memory(i, false);
            a.memory(LOAD, d.word, RAX, RAX, 0);
            a.frame(STORE, 8, RAX, Frame.TEMPORARY);
        }
        d.stack(-d.word, true);
        if (r.way == Rule.Way.PUSH_IMMEDIATE) {
            d.onStack(0xC7, 0);
            a.int32((int) i.immediate);
        } else {
            int h = operand ? NONE : Draft.host(i.rm);
            if (h == NONE) {
                h = d.spare();
                a.frame(LOAD, 8, h, operand ? Frame.TEMPORARY : 8 * i.rm);
            }
            d.onStack(STORE, h);
        }
        d.moveStack(-d.word);
        return true;
    }

    boolean pop(Insn i) {
        if (i.operandSize != d.word) {
            return false;
        }
        d.clobber();
        d.stack(0, false);
        int h = Draft.host(i.rm);
        d.onStack(LOAD, h == NONE ? RAX : h);
        if (i.rm != Cpu.RSP) {
            d.moveStack(d.word);
        }
        if (h == NONE) {
            d.store(i.rm, RAX);
        }
        return true;
    }

    boolean leave(Insn i) {
        if (i.operandSize != d.word) {
            return false;
        }
        d.clobber();
        int bp = Draft.host(Cpu.RBP);
        a.registers(LOAD, d.word, RAX, bp);
        d.translate(d.word, false, 1);
        a.memory(LEA, d.word, Draft.host(Cpu.RSP), bp, d.word);
        a.memory(LOAD, d.word, bp, RAX, 0);
        return true;
    }

    boolean pushFlags(Insn i) {
        if (i.operandSize != d.word) {
            return false;
        }
        d.loadFlags();
        a.int16(0x599C); // pushfq; pop rcx
        d.clobber();
        a.immediate(4, 4, RCX, Flags.ARITHMETIC);
        a.frame(0x0B, 4, RCX, Frame.SYSTEM_FLAGS); // or ecx, [rsp + SYSTEM_FLAGS]
        a.immediate(4, 4, RCX, ~(Flags.VM | Flags.RF));
        a.frame(STORE, 8, RCX, Frame.TEMPORARY);
        d.stack(-d.word, true);
        a.frame(LOAD, 8, d.spare(), Frame.TEMPORARY);
        d.onStack(STORE, d.spare());
        d.moveStack(-d.word);
        return true;
    }

    /** CLI or STI, if that does no more than to change IF. */
    boolean interrupts(int allowed, int operation, int mask) {
        d.clobber();
        a.frame(LOAD, 4, RCX, Frame.INTERRUPTS);
        a.immediate(4, 4, RCX, allowed);
        a.immediate(7, 4, RCX, allowed);
        a.jumpIf(NOT_EQUAL, d.slow());
        return systemFlags(operation, mask);
    }

    /** AND (4) or OR (1) to RFLAGS above the arithmetic flags. */
    boolean systemFlags(int operation, int mask) {
        d.clobber();
        a.frame(0x81, 4, operation, Frame.SYSTEM_FLAGS);
        a.int32(mask);
        return true;
    }

    /** PAUSE. Programs spin for a count of them, so only one in many may cost an exit. */
    boolean pause(Insn i) {
        if (i.register(0) != Cpu.RAX) {
            return false; // an exchange
        }
        require(Frame.NOT_NESTED);
        a.frame(0x83, 4, 7, Frame.PAUSES); // cmp
        a.int8(MOST_PAUSES);
        a.jumpIf(Assembler.ABOVE_OR_EQUAL, d.slow());
        a.frame(0xFF, 4, 0, Frame.PAUSES); // inc
        a.int16(0x90F3);
        return true;
    }

    /** RDTSC and RDTSCP. */
    boolean readTime(boolean andCpu) {
        d.clobber();
        a.frame(0xF6, 1, 0, Frame.INTERRUPTS); // test byte [rsp + INTERRUPTS], TIME
        a.int8(Frame.TIME);
        a.jumpIf(Assembler.EQUAL, d.slow());
        d.readTime();
        if (andCpu) {
            a.frame(LOAD, 4, Draft.host(Cpu.RCX), Frame.TSC_AUX);
        }
        return true;
    }

    /** MOV from a segment register but CS. */
    boolean readSelector(Insn i) {
        int segment = i.modrm >> 3 & 7;
        if (segment > Cpu.GS || segment == Cpu.CS) {
            return false;
        }
        if (segment == Cpu.SS) {
            // Its selector is stale after SYSRET.
            d.clobber();
            a.frame(0x83, 4, 7, Frame.SWITCHED); // cmp dword [rsp + SWITCHED], RETURNED
            a.int8(Frame.RETURNED);
            a.jumpIf(Assembler.EQUAL, d.slow());
        }
        if (i.mem) {
            d.clobber();
            address(i);
            d.translate(2, true, 1);
        }
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RCX, Frame.SELECTORS + 2 * segment);
        if (i.mem) {
            a.memory(STORE, 2, RCX, RAX, 0);
        } else if (i.operandSize(0) == 2) {
            d.load(RAX, i.register(0));
            a.registers(LOAD, 2, RAX, RCX);
            d.store(i.register(0), RAX);
        } else {
            d.store(i.register(0), RCX);
        }
        return true;
    }

    /**
     * VERW of the kernel for a writable segment of the GDT. Linux runs it before each return to
     * user mode, to clear buffers of the CPU.
     */
    boolean verifyWrite(Insn i) {
        if (d.word != 8 || !i.mem || i.lock) {
            return false;
        }
        require(Frame.SUPERVISOR);
        // A descriptor is read as if AC were clear.
        a.frame(0xF7, 4, 0, Frame.SYSTEM_FLAGS); // test
        a.int32(Flags.AC);
        a.jumpIf(NOT_EQUAL, d.slow());
        memory(i, false);
        a.memory(LOAD_ZERO_EXTENDED_16, 4, RAX, RAX, 0);
        a.int16(0x07A8); // test al, 7: TI and RPL
        a.jumpIf(NOT_EQUAL, d.slow());
        a.registers(0x85, 4, RAX, RAX); // test
        a.jumpIf(Assembler.EQUAL, d.slow());
        a.memory(LEA, 4, RCX, RAX, 7);
        a.frame(Assembler.CMP, 4, RCX, Frame.GDT_LIMIT);
        a.jumpIf(Assembler.ABOVE, d.slow());
        a.frame(Assembler.ADD, 8, RAX, Frame.GDT_BASE);
        d.translate(8, false, 1);
        a.memory(LOAD, 4, RAX, RAX, 4);
        a.immediate(4, 4, RAX, 0x1A00); // and: not system, code, writable
        a.immediate(7, 4, RAX, 0x1200); // cmp
        a.jumpIf(NOT_EQUAL, d.slow());
        a.frame(0x80, 1, 1, Frame.FLAGS + 1); // or
        a.int8(Flags.ZF);
        return true;
    }

    /** Leaves it to the interpreter if a bit of {@link Frame#INTERRUPTS} is clear. */
    private void require(int bit) {
        d.clobber();
        a.frame(0xF7, 4, 0, Frame.INTERRUPTS); // test
        a.int32(bit);
        a.jumpIf(Assembler.EQUAL, d.slow());
    }

    private static int base(Insn i) {
        return i.row.semantics.endsWith("fsbase") ? Frame.FS : Frame.GS;
    }

    /** RDFSBASE and RDGSBASE. */
    boolean readBase(Insn i) {
        require(Frame.BASES);
        a.frame(LOAD, i.operandSize(0), RAX, base(i));
        d.store(i.register(0), RAX);
        return true;
    }

    /** WRFSBASE and WRGSBASE, if the address is canonical with 48 bits. */
    boolean writeBase(Insn i) {
        require(Frame.BASES);
        d.load(RAX, i.register(0), i.operandSize(0));
        a.registers(LOAD, 8, RCX, RAX);
        a.registers(0xC1, 8, 4, RCX); // shl rcx, 16
        a.int8(16);
        a.registers(0xC1, 8, 7, RCX); // sar rcx, 16
        a.int8(16);
        a.registers(Assembler.CMP, 8, RCX, RAX);
        a.jumpIf(NOT_EQUAL, d.slow());
        a.frame(STORE, 8, RAX, base(i));
        return true;
    }

    /** MOV from CR2, with which a handler of page faults begins. */
    boolean readFaultAddress(Insn i) {
        if (d.word != 8 || i.reg != 2 || i.lock) {
            return false;
        }
        require(Frame.SUPERVISOR);
        require(Frame.NOT_NESTED);
        a.frame(LOAD, 8, RAX, Frame.FAULT_ADDRESS);
        d.store(i.modrm & 7 | (i.rex & 1) << 3, RAX);
        return true;
    }

    /** RDPKRU. */
    boolean readKeys() {
        require(Frame.KEYS);
        int rcx = Draft.host(Cpu.RCX);
        a.registers(0x85, 4, rcx, rcx); // test
        a.jumpIf(NOT_EQUAL, d.slow());
        a.frame(LOAD, 4, Draft.host(Cpu.RAX), Frame.PROTECTION_KEYS);
        a.registers(0x33, 4, Assembler.RDX, Assembler.RDX); // xor
        return true;
    }

    boolean swapGs() {
        d.clobber();
        a.frame(0xF6, 1, 0, Frame.INTERRUPTS); // test byte [rsp + INTERRUPTS], SUPERVISOR
        a.int8(Frame.SUPERVISOR);
        a.jumpIf(Assembler.EQUAL, d.slow());
        a.frame(LOAD, 8, RAX, Frame.GS);
        a.frame(LOAD, 8, RCX, Frame.KERNEL_GS);
        a.frame(STORE, 8, RCX, Frame.GS);
        a.frame(STORE, 8, RAX, Frame.KERNEL_GS);
        return true;
    }

    /** STOS or MOVS without a prefix that repeats it. */
    boolean element(Insn i, boolean copy) {
        if (i.addressSize != d.word || i.segmentOverride) {
            return false;
        }
        int wide = i.row.opcode & 1;
        int size = wide == 0 ? 1 : i.operandSize;
        d.clobber();
        requireUpwards();
        if (copy) {
            a.registers(LOAD, d.word, RAX, RSI);
            d.translate(size, false, 1);
            a.memory(LOAD - 1 + wide, size, RAX, RAX, 0);
            a.frame(STORE, 8, RAX, Frame.TEMPORARY);
        }
        a.registers(LOAD, d.word, RAX, RDI);
        d.translate(size, true, 1);
        if (copy) {
            a.frame(LOAD, 8, RCX, Frame.TEMPORARY);
            a.memory(LEA, d.word, RSI, RSI, size);
        } else {
            d.load(RCX, Cpu.RAX);
        }
        a.memory(STORE - 1 + wide, size, RCX, RAX, 0);
        a.memory(LEA, d.word, RDI, RDI, size);
        return true;
    }

    private void requireUpwards() {
        a.frame(0xF7, 4, 0, Frame.SYSTEM_FLAGS); // test dword [rsp + SYSTEM_FLAGS], DF
        a.int32(Flags.DF);
        a.jumpIf(NOT_EQUAL, d.slow());
    }

    /** REP STOS and REP MOVS, in rounds that each stay in one page of both operands. */
    boolean repeat(Insn i, boolean copy) {
        int size = (i.row.opcode & 1) == 0 ? 1 : i.operandSize;
        if (i.addressSize != d.word || i.segmentOverride) {
            return false;
        }
        int rcx = Draft.host(Cpu.RCX);
        int done = a.label();
        d.clobber();
        a.registers(0x85, d.word, rcx, rcx); // test
        a.jumpIf(Assembler.EQUAL, done);
        a.immediate(7, d.word, rcx, MOST_REPEATED_BYTES / size);
        a.jumpIf(Assembler.ABOVE, d.slow());
        requireUpwards();
        int scale = Integer.numberOfTrailingZeros(size);
        int round = a.label();
        a.bind(round);
        countRound(copy, scale);
        a.registers(LOAD, d.word, RAX, RDI);
        d.translate(1, true, 1);
        if (copy) {
            a.frame(STORE, 8, RAX, Frame.TEMPORARY);
            a.registers(LOAD, d.word, RAX, RSI);
            d.translate(1, false, 1);
            a.frame(STORE, 8, RSI, Frame.TEMPORARY2);
            a.registers(LOAD, 8, RSI, RAX);
            a.frame(LOAD, 8, RAX, Frame.TEMPORARY);
        }
        a.frame(STORE, 8, RDI, Frame.EXIT);
        a.registers(LOAD, 8, RDI, RAX);
        a.frame(LOAD, 4, RCX, Frame.TARGET);
        if (!copy) {
            d.load(RAX, Cpu.RAX);
        }
        a.int8(0xF3);
        if (size == 2) {
            a.int8(0x66);
        } else if (size == 8) {
            a.int8(0x48);
        }
        a.int8((copy ? 0xA4 : 0xAA) | (size == 1 ? 0 : 1));
        a.frame(LOAD, 4, RCX, Frame.TARGET);
        a.frame(LOAD, 8, RDI, Frame.EXIT);
        a.memory(LEA, d.word, RDI, RDI, RCX, scale, 0);
        if (copy) {
            a.frame(LOAD, 8, RSI, Frame.TEMPORARY2);
            a.memory(LEA, d.word, RSI, RSI, RCX, scale, 0);
        }
        a.registers(Assembler.SUB, 4, rcx, RCX);
        a.jumpIf(NOT_EQUAL, round);
        a.bind(done);
        return true;
    }

    /** Stores at {@link Frame#TARGET} how many elements come before the next page of an operand. */
    private void countRound(boolean copy, int scale) {
        bytesToNextPage(RAX, RDI);
        if (copy) {
            bytesToNextPage(RCX, RSI);
            atMost(RCX);
        }
        if (scale != 0) {
            a.registers(0xC1, 4, 5, RAX); // shr eax, scale
            a.int8(scale);
            a.jumpIf(Assembler.EQUAL, d.slow()); // the element is in two pages
        }
        atMost(Draft.host(Cpu.RCX));
        a.frame(STORE, 4, RAX, Frame.TARGET);
    }

    private void bytesToNextPage(int target, int address) {
        a.registers(LOAD, 4, target, address);
        a.immediate(1, 4, target, -4096); // or
        a.registers(0xF7, 4, 3, target); // neg
    }

    /** Lowers eax to a register's value. */
    private void atMost(int limit) {
        a.registers(Assembler.CMP, 4, RAX, limit);
        a.registers(Assembler.MAP_0F | 0x40 | Assembler.ABOVE, 4, RAX, limit); // cmova
    }
}
