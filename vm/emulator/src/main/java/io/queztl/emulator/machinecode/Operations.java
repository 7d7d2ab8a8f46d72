package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Operand;

/** Writes the instructions that are no branches. */
final class Operations extends Encoder {
    private static final int PCMPESTRI = 0x61;
    private static final int LOAD_VECTOR = Assembler.MAP_0F | 0x10,
            STORE_VECTOR = Assembler.MAP_0F | 0x11;

    private final IntegerOperations integer;
    private final SystemOperations system;

    /** Registers that hold operands for the time being; two bits. */
    private int free;

    /** What is to be written back: the guest's registers, and where they are. */
    private final int[] back = new int[4];

    private int backCount;

    /** The memory operand is found already. */
    private boolean isFound;

    Operations(Draft d) {
        super(d);
        integer = new IntegerOperations(d);
        system = new SystemOperations(d);
    }

    /** Writes an instruction; false if that is left to the interpreter. */
    boolean write(Insn i, Rule r) {
        if (!reaches(i)) {
            return false;
        }
        int position = a.length();
        boolean done =
                switch (r.way) {
                    case AS_IT_IS -> d.word == 4 && r.zeroes ? zero(i, r) : asItIs(i, r);
                    case NOTHING -> true;
                    case SHA -> sha(i, r);
                    case PAUSE -> system.pause(i);
                    case LEA -> integer.lea(i);
                    case ACCUMULATOR -> integer.accumulator(i, r);
                    case XCHG_ACCUMULATOR -> integer.exchange(i);
                    case INCREMENT -> integer.increment(i);
                    case ABSOLUTE -> integer.absolute(i);
                    case CMPXCHG -> integer.compareAndExchange(i);
                    case SIGN_EXTEND -> integer.signExtend(i);
                    case SIGN -> integer.sign(i);
                    case MULTIPLY -> integer.multiply(i);
                    case DIVIDE, DIVIDE_SIGNED -> integer.divide(i, r);
                    case COMPARE_PAIR -> integer.comparePair(i);
                    case BIT_STRING -> integer.bitString(i);
                    case PUSH_FLAGS -> system.pushFlags(i);
                    case CLEAR_INTERRUPTS -> system.interrupts(Frame.MAY_CLEAR, 4, ~Flags.IF);
                    case SET_INTERRUPTS ->
                            system.interrupts(Frame.MAY_CLEAR | Frame.MAY_SET, 1, Flags.IF);
                    case X87_CONTROL -> integer.x87Control(i, r);
                    case X87_STATUS -> integer.x87Status(i, r);
                    case CLEAR_DIRECTION -> system.systemFlags(4, ~Flags.DF);
                    case READ_TIME, READ_TIME_AND_CPU ->
                            system.readTime(r.way == Rule.Way.READ_TIME_AND_CPU);
                    case READ_SELECTOR -> system.readSelector(i);
                    case READ_BASE -> system.readBase(i);
                    case WRITE_BASE -> system.writeBase(i);
                    case VERIFY_WRITE -> system.verifyWrite(i);
                    case READ_KEYS -> system.readKeys();
                    case READ_CONTROL -> system.readFaultAddress(i);
                    case SWAP_GS -> system.swapGs();
                    case FILL, COPY -> system.repeat(i, r.way == Rule.Way.COPY);
                    case FILL_ONE, COPY_ONE -> system.element(i, r.way == Rule.Way.COPY_ONE);
                    case STRING_INDEX -> asItIs(i, r) && integer.index();
                    case PUSH_REGISTER, PUSH_IMMEDIATE, PUSH_OPERAND -> system.push(i, r);
                    case POP_REGISTER -> system.pop(i);
                    case LEAVE -> system.leave(i);
                    default -> false;
                };
        if (!done && a.length() != position) {
            throw new IllegalStateException("half an instruction: " + i.row);
        }
        return done;
    }

    /** A SHA instruction that the host lacks. */
    private boolean sha(Insn i, Rule r) {
        d.useVectors(r.vectors);
        d.clobber();
        int second = ShaRoutines.offset(ShaRoutines.SECOND);
        if (i.mem) {
            memory(i, false);
            for (int at = 0; at < 16; at += 8) {
                a.memory(Assembler.LOAD, 8, RCX, RAX, at);
                a.frame(STORE, 8, RCX, second + at);
            }
        } else {
            a.frame(STORE_VECTOR, 4, i.rm, second);
        }
        a.frame(STORE_VECTOR, 4, i.reg, ShaRoutines.offset(ShaRoutines.FIRST));
        a.frame(STORE_VECTOR, 4, 0, ShaRoutines.offset(ShaRoutines.XMM0));
        d.callSha(i);
        a.frame(LOAD_VECTOR, 4, i.reg, ShaRoutines.offset(ShaRoutines.RESULT));
        return true;
    }

    /** VZEROUPPER and VZEROALL, which leave alone the registers that 32-bit code does not have. */
    private boolean zero(Insn i, Rule r) {
        d.useVectors(r.vectors);
        for (int v = 0; v < 8; v++) {
            a.int8(0xC5); // vxorps xmm, xmm, xmm or vmovaps xmm, xmm
            a.int8(0x80 | (i.wide ? v ^ 15 : 15) << 3);
            a.int8(i.wide ? 0x57 : 0x28);
            a.int8(0xC0 | v << 3 | v);
        }
        return true;
    }

    /**
     * Writes an instruction of a {@link Span}.
     *
     * @param moved what is to be added to the register that its memory operand is found by
     */
    boolean write(Insn i, Rule r, int moved) {
        if (!i.mem || r.way == Rule.Way.LEA) {
            return write(i, r);
        }
        isFound = true;
        base = Draft.host(i.base);
        index = RCX;
        offset = (int) i.displacement + moved;
        boolean done = asItIs(i, r);
        isFound = false;
        return done;
    }

    /** With other registers, and another address. */
    private boolean asItIs(Insn i, Rule r) {
        boolean high = false;
        int registers = 0;
        int general = 0;
        boolean count = false;
        int n = 0;
        for (Operand o : i.row.operandArray) {
            boolean isRegister =
                    switch (o.kind()) {
                        case RM -> !i.mem;
                        case REG, VVVV, OPCODE_REG -> true;
                        default -> false;
                    };
            if (isRegister) {
                int g = i.register(n);
                high |= g >= HIGH;
                registers++;
                general += g >= HIGH || Draft.host(g) == NONE ? 1 : 0;
            }
            count |= o.kind() == Operand.Kind.FIXED;
            n++;
        }
        int room = (i.mem ? 1 : 2) - (count ? 1 : 0);
        if ((high ? registers : general) > room) {
            return false;
        }
        d.useVectors(r.vectors);
        if (!i.mem) {
            base = NONE;
            index = NONE;
        } else if (!isFound) {
            d.clobber();
            locate(i, r.writesFirst && isMemory(i, 0) || r.writesSecond, high);
        }
        int flags = r.flags(i);
        if (!d.flagsInCpu
                && ((flags & Rule.READS) != 0 || (flags & Rule.CHANGES) != 0 && d.seenAfter)) {
            if (base == RAX) {
                join(RCX);
            }
            d.loadFlags();
        }
        boolean taken = base == RAX && index == RCX;
        if (i.mem && (count || taken && (high || general > 0))) {
            join(RAX);
        }
        free = (base == RAX ? 0 : 1) | (count || base == RCX || index == RCX ? 0 : 2);
        backCount = 0;
        if (count) {
            d.load(RCX, Cpu.RCX);
        }
        if (r.way == Rule.Way.STRING_INDEX && i.row.opcode == PCMPESTRI) {
            if (base == RAX) {
                join(RCX);
            }
            d.load(RAX, Cpu.RAX); // a length, as is rdx
        }
        place(i, r, high);
        encode(i, 0, high);
        for (int k = 0; k < backCount; k += 2) {
            d.store(back[k], back[k + 1]);
        }
        if ((flags & (Rule.CHANGES | Rule.SETS)) != 0) {
            d.flagsChanged();
        }
        if (i.mem && r.setsPointers && d.notesAddress) {
            a.frame(STORE, 8, offset(i), Frame.X87_DATA);
        }
        return true;
    }

    /** Finds a register for each operand that is one. */
    private void place(Insn i, Rule r, boolean high) {
        reg = i.reg;
        rm = i.rm;
        vvvv = i.vvvv;
        if (i.row.digit >= 0) {
            reg = i.row.digit;
        } else if (i.row.exact >= 0 || i.row.operands.isEmpty()) {
            reg = i.reg & 7;
        }
        int n = 0;
        for (Operand o : i.row.operandArray) {
            boolean written = n == 0 && r.writesFirst || n == 1 && r.writesSecond;
            int g = i.register(n);
            switch (o.kind()) {
                case REG -> reg = place(g, written, high);
                case VVVV -> vvvv = place(g, written, false);
                case OPCODE_REG -> rm = place(g, written, high);
                case RM -> {
                    if (!i.mem) {
                        rm = place(g, written, high);
                    }
                }
                default -> {}
            }
            n++;
        }
    }

    /** The host's register for an operand; AH and its like keep their numbers, 4 to 7. */
    private int place(int guest, boolean written, boolean high) {
        int g = guest >= HIGH ? guest - HIGH : guest;
        int h = Draft.host(g);
        if (h != NONE && !high) {
            return h;
        }
        for (int k = 0; k < backCount; k += 2) {
            if (back[k] == g) {
                return guest >= HIGH ? back[k + 1] + 4 : back[k + 1];
            }
        }
        int s = (free & 1) != 0 ? RAX : RCX;
        if (free == 0) {
            throw new IllegalStateException("no register is free");
        }
        free &= ~(1 << s);
        d.load(s, g);
        if (written || high) {
            back[backCount++] = g;
            back[backCount++] = s;
        }
        return guest >= HIGH ? s + 4 : s;
    }
}
