package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.R11;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Operand;
import org.jspecify.annotations.Nullable;

/**
 * Instructions of 64-bit code that follow each other and reach memory by one register alone, such
 * as those that save registers on the stack, or read fields of an object. If all that they reach is
 * in one page, one look into the TLB serves them all; nothing else in them can leave the code.
 */
final class Span {
    /** Bytes from the first to the last that is reached: the more, the more often in two pages. */
    private static final int REACH = 256;

    private final Rule.Book rules;
    private final Insn[] insns;

    /** The register; the guest's. */
    private final int base;

    /** Number of the first instruction, and of the one behind the last. */
    final int first;

    int end;

    /** What is reached, counted from where the register points at first. */
    private int low;

    private int high;

    private boolean writes;

    private Span(Rule.Book rules, Insn[] insns, int first, int base) {
        this.rules = rules;
        this.insns = insns;
        this.first = first;
        this.base = base;
    }

    /** The one that begins with an instruction, or null if there is nothing to share. */
    static @Nullable Span at(Rule.Book rules, Insn[] insns, int first) {
        Insn i = insns[first];
        int base =
                switch (rules.of(i).way) {
                    case PUSH_REGISTER, POP_REGISTER -> Cpu.RSP;
                    case AS_IT_IS -> i.mem ? i.base : Cpu.ZERO;
                    default -> Cpu.ZERO;
                };
        if (base >= Cpu.ZERO || Draft.host(base) == NONE) {
            return null;
        }
        Span s = new Span(rules, insns, first, base);
        return s.gather() > 1 ? s : null;
    }

    /** Finds its end; returns how many of its instructions reach memory. */
    private int gather() {
        int accesses = 0;
        int moved = 0;
        for (int n = first; n < insns.length; n++) {
            Insn i = insns[n];
            Rule r = rules.of(i);
            boolean stack = base == Cpu.RSP && i.operandSize == 8;
            boolean done = false;
            switch (r.way) {
                case PUSH_REGISTER -> {
                    moved -= 8;
                    if (!stack || i.rm == Cpu.RSP || !reach(moved, 8, true)) {
                        return accesses;
                    }
                }
                case POP_REGISTER -> {
                    if (!stack || i.rm == Cpu.RSP || !reach(moved, 8, false)) {
                        return accesses;
                    }
                    moved += 8;
                }
                case RETURN -> {
                    if (!stack || !reach(moved, 8, false)) {
                        return accesses;
                    }
                    done = true;
                }
                default -> {
                    boolean access = i.mem && r.way != Rule.Way.LEA;
                    boolean changes = changesBase(i, r);
                    if (!isSimple(i, r) || changes && (!access || base == Cpu.RSP)) {
                        return accesses;
                    }
                    if (!access) {
                        continue;
                    }
                    long at = moved + i.displacement;
                    boolean write = r.writesFirst && Encoder.isMemory(i, 0);
                    if (i.base != base || !reach(at, i.operandSize(memory(i)), write)) {
                        return accesses;
                    }
                    done = changes;
                }
            }
            accesses++;
            end = n + 1;
            if (done) {
                return accesses;
            }
        }
        return accesses;
    }

    /** Adds bytes to what is reached; false if that is too much. */
    private boolean reach(long from, int size, boolean write) {
        long l = end == 0 ? from : Math.min(low, from);
        long h = end == 0 ? from + size : Math.max(high, from + size);
        if (h - l > REACH || (int) l != l || (int) h != h) {
            return false;
        }
        low = (int) l;
        high = (int) h;
        writes |= write;
        return true;
    }

    private static int memory(Insn i) {
        return Encoder.isMemory(i, 0) ? 0 : 1;
    }

    private boolean changesBase(Insn i, Rule r) {
        return r.way == Rule.Way.LEA ? i.reg == base : r.mayWrite(i, base);
    }

    /** Whether an instruction leaves rcx alone, and the code only for an operand in memory. */
    private static boolean isSimple(Insn i, Rule r) {
        if (r.way == Rule.Way.LEA) {
            return i.operandSize >= 4 && (i.index == Cpu.ZERO || Draft.host(i.index) != NONE);
        }
        if (r.way != Rule.Way.AS_IT_IS || r.vectors != 0 || r.writesSecond || i.vex || i.lock) {
            return false;
        }
        boolean segment = i.segment == Cpu.FS || i.segment == Cpu.GS;
        if (i.mem && (i.index != Cpu.ZERO || i.addressSize != 8 || segment)) {
            return false;
        }
        int inFrame = 0;
        int n = 0;
        for (Operand o : i.row.operandArray) {
            boolean isRegister =
                    switch (o.kind()) {
                        case RM -> !i.mem;
                        case REG, OPCODE_REG -> true;
                        default -> false;
                    };
            if (isRegister) {
                int g = i.register(n);
                if (g >= Encoder.HIGH) {
                    return false;
                }
                inFrame += Draft.host(g) == NONE ? 1 : 0;
            } else if (o.kind() != Operand.Kind.IMMEDIATE
                    && o.kind() != Operand.Kind.ONE
                    && o.kind() != Operand.Kind.RM) {
                return false;
            }
            n++;
        }
        return inFrame <= 1;
    }

    /** Whether it ends with RET. */
    boolean returns() {
        return rules.of(insns[end - 1]).way == Rule.Way.RETURN;
    }

    /** Looks for the page; goes to a label if not all is in one that is known. */
    void lookUp(Draft d, int otherwise) {
        d.a.memory(LEA, 8, RAX, Draft.host(base), low);
        d.distanceOr(otherwise, high - low, writes);
    }

    /**
     * Writes an instruction, with the offset to host memory in rcx; for RET, only loads the return
     * address into rax.
     *
     * @param ahead the difference between the guest's rsp and the host register that holds it
     * @return that difference after the instruction
     */
    int write(Draft d, Operations operations, int n, int ahead) {
        Insn i = insns[n];
        Rule r = rules.of(i);
        switch (r.way) {
            case PUSH_REGISTER -> {
                int h = Draft.host(i.rm);
                if (h == NONE) {
                    d.load(RAX, i.rm);
                }
                d.a.memory(STORE, 8, h == NONE ? RAX : h, R11, RCX, 0, ahead - 8);
                return ahead - 8;
            }
            case POP_REGISTER -> {
                int h = Draft.host(i.rm);
                d.a.memory(LOAD, 8, h == NONE ? RAX : h, R11, RCX, 0, ahead);
                if (h == NONE) {
                    d.store(i.rm, RAX);
                }
                return ahead + 8;
            }
            case RETURN -> {
                d.clobber();
                d.a.memory(LOAD, 8, RAX, R11, RCX, 0, ahead);
                return ahead;
            }
            default -> {
                int left = ahead;
                if (ahead != 0 && names(i, Cpu.RSP)) {
                    d.moveStack(ahead);
                    left = 0;
                }
                if (!operations.write(i, r, left)) {
                    throw new IllegalStateException("not as simple as it seemed: " + i.row);
                }
                return left;
            }
        }
    }

    /** Whether an instruction uses a register, but for an operand in memory by this one's base. */
    private static boolean names(Insn i, int register) {
        if (i.row.semantics.equals("Moves.lea")) {
            return i.base == register;
        }
        int n = 0;
        for (Operand o : i.row.operandArray) {
            boolean isMemory = i.mem && o.kind() == Operand.Kind.RM;
            if (!isMemory && o.kind() != Operand.Kind.IMMEDIATE && i.register(n) == register) {
                return true;
            }
            n++;
        }
        return false;
    }
}
