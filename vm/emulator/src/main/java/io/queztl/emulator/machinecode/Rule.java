package io.queztl.emulator.machinecode;

import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.InstructionTable;
import io.queztl.emulator.decode.Operand;
import io.queztl.emulator.decode.Row;
import io.queztl.machine.cpu.CpuLevel;
import io.queztl.machine.cpu.Feature;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How the instructions of a table row become machine code. Most are written as they are, with other
 * registers and another address; some take more; those that concern the system are left to the
 * interpreter.
 */
final class Rule {
    /** Ways to write an instruction. */
    enum Way {
        INTERPRET,
        AS_IT_IS,
        NOTHING,
        PAUSE,
        LEA,
        ACCUMULATOR,
        XCHG_ACCUMULATOR,
        INCREMENT,
        ABSOLUTE,
        CMPXCHG,
        SIGN_EXTEND,
        SIGN,
        MULTIPLY,
        DIVIDE,
        DIVIDE_SIGNED,
        STRING_INDEX,
        SHA,
        COMPARE_PAIR,
        BIT_STRING,
        PUSH_FLAGS,
        CLEAR_INTERRUPTS,
        SET_INTERRUPTS,
        CLEAR_DIRECTION,
        X87_CONTROL,
        X87_STATUS,
        SWAP_GS,
        READ_SELECTOR,
        VERIFY_WRITE,
        READ_BASE,
        WRITE_BASE,
        READ_KEYS,
        READ_CONTROL,
        READ_TIME,
        READ_TIME_AND_CPU,
        FILL,
        COPY,
        FILL_ONE,
        COPY_ONE,
        PUSH_REGISTER,
        PUSH_IMMEDIATE,
        PUSH_OPERAND,
        POP_REGISTER,
        LEAVE,
        JUMP,
        JUMP_IF,
        JUMP_INDIRECT,
        JUMP_IF_RCX_ZERO,
        LOOP,
        CALL,
        CALL_INDIRECT,
        RETURN,
        SYSTEM_CALL,
        SYSTEM_RETURN,
        OPEN_ACCESS,
        CLOSE_ACCESS
    }

    /** It sets the pointers to the last x87 instruction and its operand. */
    final boolean setsPointers;

    /** It may load them, from memory or with zeros. */
    final boolean loadsPointers;

    /** Bits of {@link #flags(Insn)}: reads them, changes some, changes all. */
    static final int READS = 1, CHANGES = 2, SETS = 4;

    private static final Set<String> VECTOR_CLASSES =
            Set.of(
                    "SseMove",
                    "SseConvert",
                    "SseCompare",
                    "SseInteger",
                    "SseString",
                    "AvxMove",
                    "AvxConvert",
                    "AvxShuffle",
                    "AvxInteger");

    /** Of those, what has registers or memory that its operands do not name. */
    private static final Set<String> NOT_VECTOR =
            Set.of("SseMove.maskmovdqu", "SseString.pcmpestrm", "AvxMove.pcmpestrm");

    private static final Set<String> SET_ALL_FLAGS =
            Set.of(
                    "ucomiss",
                    "ucomisd",
                    "comiss",
                    "comisd",
                    "ptest",
                    "testps",
                    "testpd",
                    "pcmpistri",
                    "pcmpestri",
                    "pcmpistrm");

    /** Ways that need nothing of the host. */
    private static final Set<Way> IMITATED =
            EnumSet.of(
                    Way.NOTHING,
                    Way.READ_TIME,
                    Way.READ_TIME_AND_CPU,
                    Way.READ_BASE,
                    Way.WRITE_BASE,
                    Way.READ_KEYS,
                    Way.SYSTEM_CALL,
                    Way.SYSTEM_RETURN,
                    Way.OPEN_ACCESS,
                    Way.CLOSE_ACCESS);

    private static final Set<String> LOAD_POINTERS =
            Set.of(
                    "X87Control.fninit",
                    "X87Control.fnsave",
                    "X87Control.fldenv",
                    "X87Control.frstor",
                    "StateSave.fxrstor",
                    "StateSave.xrstor",
                    "StateSave.xrstors");

    private static final Set<String> APPROXIMATE = Set.of("rcpps", "rcpss", "rsqrtps", "rsqrtss");

    /** The features of x86-64-v3 that a host's kernel lists. */
    static final Set<Feature> PORTABLE = portable();

    final Way way;

    /** It is the same on all hosts that have {@link #PORTABLE}. */
    final boolean isPortable;

    /** The instruction needs vector or x87 registers: bits of {@link Frame#VECTORS}. */
    final int vectors;

    /** VZEROUPPER, VZEROALL. */
    final boolean zeroes;

    /** The first, and the second operand is written. */
    final boolean writesFirst, writesSecond;

    /** Mnemonics of x87 and MMX instructions that write to memory. */
    private static final Pattern STORES = Pattern.compile("FI?ST|FBST|FNST|MOV[DNQ]");

    private final int flags;
    private final boolean shift;

    private Rule(Row r, Set<Feature> host) {
        String family = r.semantics.substring(0, Math.max(0, r.semantics.indexOf('.')));
        String name = r.semantics.substring(r.semantics.indexOf('.') + 1);
        Way w = way(r, family, name);
        isPortable =
                w == Way.INTERPRET
                        || IMITATED.contains(w)
                        || PORTABLE.containsAll(r.features) && !APPROXIMATE.contains(name);
        if (!IMITATED.contains(w) && !host.containsAll(r.features)) {
            w = family.equals("Sha") ? Way.SHA : Way.INTERPRET;
        }
        if (w == Way.AS_IT_IS && !writable(r)) {
            w = Way.INTERPRET;
        }
        if (APPROXIMATE.contains(name) && !HostApproximation.isOurs()) {
            w = Way.INTERPRET;
        }
        way = w;
        boolean named = r.operands.stream().anyMatch(Rule::isVector);
        int x87 = r.operands.stream().anyMatch(Rule::isMmx) || isX87(family) ? Frame.X87 : 0;
        zeroes = name.startsWith("vzero");
        vectors = (named || zeroes ? r.vex ? Frame.AVX : Frame.SSE : 0) | x87;
        setsPointers = setsPointers(family, name);
        loadsPointers = LOAD_POINTERS.contains(r.semantics);
        shift = family.equals("Shift");
        flags = way == Way.INTERPRET ? READS | SETS : flags(r, family, name);
        boolean compares = r.kind == Row.Kind.CMP || SET_ALL_FLAGS.contains(name);
        boolean toMemory = isX87(family) && !r.operands.isEmpty() && mayBeMemory(r);
        writesFirst = toMemory ? STORES.matcher(r.mnemonic).lookingAt() : !compares;
        writesSecond = name.equals("xchg") || name.equals("xadd") || name.equals("mulx");
    }

    private static Set<Feature> portable() {
        Set<Feature> all = CpuLevel.V3.features();
        all.removeAll(CpuLevel.emulatedByKvm());
        return all;
    }

    private static boolean setsPointers(String family, String name) {
        return switch (family) {
            case "X87Arith", "X87Move", "X87Transcendental" -> true;
            case "X87Control" ->
                    switch (name) {
                        case "fdecstp", "fincstp", "ffree", "ffreep", "fnop" -> true;
                        default -> false;
                    };
            default -> false;
        };
    }

    private static boolean isX87(String family) {
        return family.startsWith("X87") || family.equals("Mmx");
    }

    private static boolean mayBeMemory(Row r) {
        return switch (r.operands.getFirst().kind()) {
            case RM, MEMORY, MMX_RM -> true;
            default -> false;
        };
    }

    private static boolean isMmx(Operand o) {
        return o.kind() == Operand.Kind.MMX_REG || o.kind() == Operand.Kind.MMX_RM;
    }

    private static boolean isVector(Operand o) {
        return switch (o.kind()) {
            case VEC_REG, VEC_VVVV, VEC_RM -> true;
            default -> false;
        };
    }

    /** Whether the bytes of such an instruction are known from what was decoded. */
    private static boolean writable(Row r) {
        int immediates = 0;
        for (Operand o : r.operands) {
            switch (o.kind()) {
                case IMMEDIATE -> immediates++;
                case SEGMENT, CONTROL, DEBUG, FAR, OFFSET, JUMP -> {
                    return false;
                }
                default -> {}
            }
        }
        return immediates < 2 && !r.vsib;
    }

    private static Way way(Row r, String family, String name) {
        if (r.no64) {
            boolean increment = name.equals("inc") || name.equals("dec");
            return increment ? Way.INCREMENT : Way.INTERPRET;
        }
        if (r.operands.stream().anyMatch(o -> o.kind() == Operand.Kind.OFFSET)) {
            return Way.ABSOLUTE;
        }
        boolean accumulator =
                r.operands.size() == 2
                        && r.operands.getFirst().kind() == Operand.Kind.FIXED
                        && r.operands.getLast().kind() == Operand.Kind.IMMEDIATE;
        return switch (r.kind) {
            case BIN, CMP -> accumulator ? Way.ACCUMULATOR : Way.AS_IT_IS;
            case UN, MOV, MOV3, TRI, VEC, VECI, VEC1, VEC1I, MMX, MMXI -> Way.AS_IT_IS;
            case INSN -> special(r, family, name);
        };
    }

    private static Way special(Row r, String family, String name) {
        if (name.equals("pcmpistri") || name.equals("pcmpestri")) {
            return Way.STRING_INDEX;
        }
        if (family.equals("X87Transcendental")) {
            // Hosts differ in the last bit.
            return Way.INTERPRET;
        }
        if (isX87(family)) {
            return switch (name) {
                case "maskmovq", "fldenv", "fnstenv", "frstor", "fnsave", "fninit", "ignored" ->
                        Way.INTERPRET;
                case "fldcw" -> Way.X87_CONTROL;
                case "fnstswAx" -> Way.X87_STATUS;
                default -> Way.AS_IT_IS;
            };
        }
        if (VECTOR_CLASSES.contains(family)) {
            return NOT_VECTOR.contains(r.semantics) ? Way.INTERPRET : Way.AS_IT_IS;
        }
        if (family.equals("Branch")) {
            return switch (name) {
                case "jmp" -> Way.JUMP;
                case "jmpIndirect" -> Way.JUMP_INDIRECT;
                case "call" -> Way.CALL;
                case "callIndirect" -> Way.CALL_INDIRECT;
                case "ret", "retImmediate" -> Way.RETURN;
                case "jcxz" -> Way.JUMP_IF_RCX_ZERO;
                case "loop" -> Way.LOOP;
                case "loope", "loopne", "undefined", "bound" -> Way.INTERPRET;
                default -> Way.JUMP_IF;
            };
        }
        if (family.equals("FlagOps")) {
            return switch (name) {
                case "cld" -> Way.CLEAR_DIRECTION;
                case "std", "sahf", "lahf", "salc" -> Way.INTERPRET;
                default -> Way.AS_IT_IS;
            };
        }
        return switch (r.semantics) {
            case "Bits.bsf", "Bits.bsr", "Crc.crc32", "Moves.xchg", "Moves.xadd", "Bmi.mulx" ->
                    Way.AS_IT_IS;
            case "Hints.loadFence", "Hints.fence", "Hints.storeFence" -> Way.AS_IT_IS;
            case "Hints.nop", "Hints.serialize" -> Way.NOTHING;
            case "Moves.cmpxchg16b", "Moves.cmpxchg8b" -> Way.COMPARE_PAIR;
            case "Bits.btMemory", "Bits.btsMemory", "Bits.btrMemory", "Bits.btcMemory" ->
                    Way.BIT_STRING;
            case "Stack.pushf" -> Way.PUSH_FLAGS;
            case "ControlRegisters.cli" -> Way.CLEAR_INTERRUPTS;
            case "ControlRegisters.sti" -> Way.SET_INTERRUPTS;
            case "ControlRegisters.stac" -> Way.OPEN_ACCESS;
            case "ControlRegisters.clac" -> Way.CLOSE_ACCESS;
            case "SegmentLoad.movFromSegment" -> Way.READ_SELECTOR;
            case "SystemSegments.verw" -> Way.VERIFY_WRITE;
            case "SystemCalls.rdfsbase", "SystemCalls.rdgsbase" -> Way.READ_BASE;
            case "SystemCalls.wrfsbase", "SystemCalls.wrgsbase" -> Way.WRITE_BASE;
            case "ControlRegisters.rdpkru" -> Way.READ_KEYS;
            case "ControlRegisters.movFromControl" -> Way.READ_CONTROL;
            case "TimeStamp.rdtsc" -> Way.READ_TIME;
            case "TimeStamp.rdtscp" -> Way.READ_TIME_AND_CPU;
            case "SystemCalls.syscall" -> Way.SYSTEM_CALL;
            case "SystemCalls.sysret" -> Way.SYSTEM_RETURN;
            case "SystemCalls.swapgs" -> Way.SWAP_GS;
            case "Strings.repStos", "Strings.repStosByte" -> Way.FILL;
            case "Strings.repMovs", "Strings.repMovsByte" -> Way.COPY;
            case "Strings.stos", "Strings.stosByte" -> Way.FILL_ONE;
            case "Strings.movs", "Strings.movsByte" -> Way.COPY_ONE;
            case "Moves.pause" -> Way.PAUSE;
            case "Moves.lea" -> Way.LEA;
            case "Moves.xchgAccumulator" -> Way.XCHG_ACCUMULATOR;
            case "Moves.cmpxchg" -> Way.CMPXCHG;
            case "Moves.cbw" -> Way.SIGN_EXTEND;
            case "Moves.cwd" -> Way.SIGN;
            case "MulDiv.mul", "MulDiv.imul" -> Way.MULTIPLY;
            case "MulDiv.div" -> Way.DIVIDE;
            case "MulDiv.idiv" -> Way.DIVIDE_SIGNED;
            case "Stack.pushRegister" -> Way.PUSH_REGISTER;
            case "Stack.pushImmediate" -> Way.PUSH_IMMEDIATE;
            case "Stack.pushOperand" -> Way.PUSH_OPERAND;
            case "Stack.popRegister" -> Way.POP_REGISTER;
            case "Stack.leave" -> Way.LEAVE;
            default -> Way.INTERPRET;
        };
    }

    private static int flags(Row r, String family, String name) {
        return switch (family) {
            case "Alu" ->
                    switch (name) {
                        case "not" -> 0;
                        case "inc", "dec" -> CHANGES;
                        case "adc", "sbb" -> READS | SETS;
                        case "adcx", "adox" -> READS | CHANGES;
                        default -> SETS;
                    };
            case "Shift" -> name.startsWith("rc") ? READS | CHANGES : CHANGES;
            case "Bits" -> name.equals("bswap") ? 0 : name.equals("popcnt") ? SETS : CHANGES;
            case "MulDiv" -> CHANGES;
            case "Bmi" ->
                    switch (name) {
                        case "rorx", "sarx", "shlx", "shrx", "mulx", "pdep", "pext" -> 0;
                        default -> CHANGES;
                    };
            case "Moves" ->
                    name.startsWith("cmov")
                            ? READS
                            : name.equals("xadd") || name.equals("cmpxchg")
                                    ? SETS
                                    : name.startsWith("cmpxchg") ? CHANGES : 0;
            case "FlagOps" ->
                    name.startsWith("set") ? READS : name.equals("cld") ? 0 : READS | CHANGES;
            case "SystemSegments" -> READS | CHANGES;
            case "Stack" -> name.equals("pushf") ? READS : 0;
            case "SystemCalls" -> name.equals("syscall") ? READS : 0;
            case "Branch" -> way(r, family, name) == Way.JUMP_IF ? READS : 0;
            case "X87Move" -> name.equals("fcmov") ? READS : 0;
            case "X87Arith" -> r.mnemonic.contains("COMI") ? SETS : 0;
            default -> SET_ALL_FLAGS.contains(name) ? SETS : 0;
        };
    }

    /** What an instruction of the row does with the arithmetic flags. */
    int flags(Insn i) {
        if (shift && (flags & READS) == 0) {
            Operand.Kind k = i.row.operands.getLast().kind();
            boolean constant = k == Operand.Kind.IMMEDIATE || k == Operand.Kind.ONE;
            boolean all = !i.row.mnemonic.startsWith("RO");
            if (constant && all && (i.immediate & (i.size == 8 ? 63 : 31)) != 0) {
                return SETS;
            }
        }
        return flags;
    }

    /** Whether an instruction of the row may write a general register; true if in doubt. */
    boolean mayWrite(Insn i, int register) {
        return switch (i.row.kind) {
            case CMP, VEC, VECI, VEC1, VEC1I, MMX, MMXI -> false;
            case BIN, UN, MOV, MOV3, TRI -> {
                int first = i.register(0);
                boolean isRegister = !i.mem || !Encoder.isMemory(i, 0);
                yield isRegister && (first >= 20 ? first - 20 : first) == register;
            }
            case INSN -> !setsPointers && way != Way.JUMP_IF;
        };
    }

    /** True if an instruction may fault, or leave the machine code before it is done. */
    boolean leaves(Insn i) {
        return switch (way) {
            case CLEAR_DIRECTION,
                    NOTHING,
                    LEA,
                    XCHG_ACCUMULATOR,
                    INCREMENT,
                    SIGN_EXTEND,
                    SIGN,
                    JUMP,
                    JUMP_IF ->
                    false;
            case JUMP_IF_RCX_ZERO, LOOP -> false;
            case AS_IT_IS, ACCUMULATOR, CMPXCHG, MULTIPLY, STRING_INDEX, SHA -> i.mem;
            default -> true;
        };
    }

    /** The rules of all rows for one host; for one thread at a time. */
    static final class Book {
        private final @Nullable Rule[] rules = new Rule[InstructionTable.get().rows().size() + 1];
        private final Set<Feature> host;

        Book(Set<Feature> host) {
            this.host = host;
        }

        Rule of(Insn i) {
            Rule r = rules[i.row.number];
            if (r == null) {
                r = new Rule(i.row, host);
                rules[i.row.number] = r;
            }
            return r;
        }
    }

    /** A feature by its name in {@code /proc/cpuinfo}, or null. */
    static @Nullable Feature feature(String name) {
        try {
            return Feature.valueOf(name.toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }
}
