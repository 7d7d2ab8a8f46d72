package io.queztl.gpu;

import static io.queztl.gpu.spirv.BuiltIn.*;
import static io.queztl.gpu.spirv.Opcode.*;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Opcode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;

/**
 * A random kernel whose result does not depend on the order of its work-items: each writes only its
 * own places, and reads those of others only behind a barrier. Its variables are in memory, as an
 * unoptimizing compiler leaves them, and it mixes uniform, consecutive and varying values.
 */
final class RandomKernel {
    /** The buffer starts with input, which is followed by regions of output. */
    static final int INPUT_BYTES = 32 << 10;

    private static final int REGION_BYTES = 24 << 10;
    private static final int ARRAY = 8;
    private static final Sort WORD = new Sort(32, false);
    private static final List<Sort> SORTS =
            List.of(
                    WORD,
                    WORD,
                    WORD,
                    new Sort(8, false),
                    new Sort(16, false),
                    new Sort(64, false),
                    new Sort(32, true),
                    new Sort(64, true));
    private static final List<Opcode> INTEGER_OPS =
            List.of(
                    I_ADD,
                    I_ADD,
                    I_SUB,
                    I_MUL,
                    BITWISE_AND,
                    BITWISE_OR,
                    BITWISE_XOR,
                    BITWISE_XOR,
                    U_DIV,
                    S_REM,
                    SHIFT_LEFT_LOGICAL,
                    SHIFT_RIGHT_LOGICAL,
                    SHIFT_RIGHT_ARITHMETIC);
    private static final List<BuiltIn> INTEGER_FUNCTIONS =
            List.of(S_MIN, S_MAX, U_MIN, U_MAX, ROTATE, U_MUL_HI, S_ADD_SAT);

    private final Random random;
    private final ModuleWriter out = new ModuleWriter();
    private final Map<Sort, List<Integer>> variables = new HashMap<>();
    private final Map<Sort, Integer> arrays = new HashMap<>();
    private final List<Integer> helpers = new ArrayList<>();
    private final List<Integer> ids = new ArrayList<>();
    private final List<Region> regions = new ArrayList<>();

    /** Where {@code break} and {@code continue} can lead, in any of the loops around. */
    private final List<Integer> exits = new ArrayList<>();

    private final boolean barriers;
    private final boolean wild;
    private boolean inKernel;
    private int item;
    private int localItem;
    private int budget;

    final NdRange range;
    final byte[] module;

    private record Sort(int bits, boolean floating) {}

    /** Each work-item has a place in it, some bytes behind that of the one before. */
    private record Region(Sort sort, int stride) {}

    /**
     * Generates a kernel.
     *
     * @param wild whether addresses may be anything, and loops may be endless
     */
    RandomKernel(long seed, boolean wild) {
        random = new Random(new Random(seed).nextLong() + seed);
        this.wild = wild;
        barriers = random.nextInt(3) == 0;
        long[] local =
                pick(
                        List.of(
                                new long[] {32},
                                new long[] {16},
                                new long[] {21},
                                new long[] {16, 2},
                                new long[] {9, 3},
                                new long[] {3, 2, 4}));
        long[] global = local.clone();
        global[random.nextInt(local.length)] *= 1 + random.nextInt(3);
        range = new NdRange(new long[local.length], global, local);
        for (int i = random.nextInt(3); i > 0; i--) {
            helper();
        }
        kernel();
        module = out.finish();
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private int type(Sort sort) {
        return sort.floating ? out.floating(sort.bits) : out.integer(sort.bits);
    }

    /** A function of a word and a pointer to a word of its caller. */
    private void helper() {
        int[] function =
                out.function(type(WORD), type(WORD), out.pointer(ModuleWriter.PRIVATE, type(WORD)));
        ids.clear();
        ids.add(function[1]);
        declare(1);
        Objects.requireNonNull(variables.get(WORD)).add(function[2]);
        budget = 4;
        statements(2, false);
        out.statement(RETURN_VALUE, value(WORD, 2));
        out.statement(FUNCTION_END);
        helpers.add(function[0]);
    }

    private void kernel() {
        out.kernel();
        inKernel = true;
        item = linear(ModuleWriter.GLOBAL_ID, ModuleWriter.GLOBAL_SIZE);
        localItem = linear(ModuleWriter.LOCAL_ID, ModuleWriter.GROUP_SIZE);
        ids.clear();
        ids.addAll(
                List.of(
                        item,
                        localItem,
                        out.builtIn(ModuleWriter.GROUP_ID, 0),
                        out.builtIn(ModuleWriter.LOCAL_ID, 1),
                        out.builtIn(ModuleWriter.GLOBAL_SIZE, 0)));
        for (Sort sort : SORTS) {
            regions.add(new Region(sort, sort.bits / 8 * pick(List.of(1, 1, 2, 3, 4, 5))));
        }
        declare(1 + random.nextInt(random.nextInt(4) == 0 ? 8 : 2));
        budget = 5 + random.nextInt(25);
        while (budget > 0) {
            statements(3, true);
        }
        int place = 0;
        for (Sort sort : SORTS.subList(2, SORTS.size())) {
            for (int variable : Objects.requireNonNull(variables.get(sort))) {
                int offset =
                        out.scaled(
                                item,
                                8,
                                INPUT_BYTES + REGION_BYTES * regions.size() + 2048 * place++);
                store(sort, out.at(type(sort), offset), out.op(LOAD, type(sort), variable));
            }
        }
    }

    private int linear(int id, int size) {
        int index = out.builtIn(id, 2);
        for (int i = 1; i >= 0; i--) {
            index =
                    out.wordOp(
                            I_ADD,
                            out.wordOp(I_MUL, index, out.builtIn(size, i)),
                            out.builtIn(id, i));
        }
        return index;
    }

    private void declare(int each) {
        variables.clear();
        for (Sort sort : SORTS) {
            for (int i = 0; i < each; i++) {
                int variable = out.variable(type(sort));
                out.statement(STORE, variable, source(sort));
                variables.computeIfAbsent(sort, _ -> new ArrayList<>()).add(variable);
            }
            int type = out.array(type(sort), ARRAY);
            arrays.put(
                    sort,
                    out.op(
                            VARIABLE,
                            out.pointer(ModuleWriter.PRIVATE, type),
                            ModuleWriter.PRIVATE,
                            out.declare(CONSTANT_NULL, type)));
        }
    }

    private int variable(Sort sort) {
        if (random.nextInt(8) != 0) {
            return pick(Objects.requireNonNull(variables.get(sort)));
        }
        int index = random.nextBoolean() ? out.word(random.nextInt(ARRAY)) : below(ARRAY);
        return out.op(
                ACCESS_CHAIN,
                out.pointer(ModuleWriter.PRIVATE, type(sort)),
                Objects.requireNonNull(arrays.get(sort)),
                index);
    }

    /** A word below a power of two, unless the kernel is wild. */
    private int below(int limit) {
        int value = value(WORD, 1);
        return wild && random.nextBoolean()
                ? value
                : out.wordOp(BITWISE_AND, value, out.word(limit - 1));
    }

    private int constant(Sort sort) {
        long bits =
                random.nextBoolean()
                        ? random.nextInt(-2, 9)
                        : random.nextLong() >> random.nextInt(64);
        return out.constant(
                type(sort),
                sort.bits,
                sort.floating ? Evaluator.bits(sort.bits == 64, bits / 4.0) : bits);
    }

    /** A constant, an id or an input. */
    private int source(Sort sort) {
        int choice = random.nextInt(inKernel ? 4 : 2);
        if (choice < 2) {
            return choice == 0 ? constant(sort) : convert(pick(ids), WORD, sort);
        }
        int index = choice == 2 ? pick(ids) : out.word(random.nextInt(64));
        return input(sort, index);
    }

    private int input(Sort sort, int index) {
        int size = sort.bits / 8;
        int offset =
                out.scaled(
                        index,
                        size * pick(List.of(1, 1, 2, 3, 4, -1)),
                        8192 + size * random.nextInt(-9, 9));
        return out.op(LOAD, type(sort), out.at(type(sort), offset));
    }

    private int convert(int value, Sort from, Sort to) {
        if (from.equals(to)) {
            return value;
        }
        boolean signed = random.nextBoolean();
        Opcode integers = signed ? S_CONVERT : U_CONVERT;
        Opcode fromInteger = !to.floating ? integers : signed ? CONVERT_S_TO_F : CONVERT_U_TO_F;
        Opcode fromFloat = to.floating ? F_CONVERT : signed ? CONVERT_F_TO_S : CONVERT_F_TO_U;
        return out.op(from.floating ? fromFloat : fromInteger, type(to), value);
    }

    private int value(Sort sort, int depth) {
        int type = type(sort);
        if (depth == 0) {
            return random.nextBoolean() ? source(sort) : out.op(LOAD, type, variable(sort));
        }
        int a = value(sort, random.nextInt(depth));
        return switch (random.nextInt(12)) {
            case 0 -> out.op(Opcode.SELECT, type, condition(depth - 1), a, value(sort, depth - 1));
            case 1 -> {
                Sort from = pick(SORTS);
                yield convert(value(from, depth - 1), from, sort);
            }
            case 2 -> inKernel ? input(sort, below(256)) : a;
            case 3 ->
                    sort.equals(WORD) && !helpers.isEmpty() && inKernel
                            ? out.op(FUNCTION_CALL, type, pick(helpers), a, variable(WORD))
                            : a;
            case 4 -> {
                int vector = out.op(COMPOSITE_CONSTRUCT, out.vector(type, 2), a, value(sort, 0));
                int sum =
                        out.op(sort.floating ? F_ADD : I_ADD, out.vector(type, 2), vector, vector);
                yield out.op(VECTOR_EXTRACT_DYNAMIC, type, sum, below(2));
            }
            case 5 ->
                    sort.floating
                            ? out.call(
                                    pick(List.of(SQRT, FLOOR, CEIL, RINT, FABS, EXP, LOG, SIN)),
                                    type,
                                    a)
                            : out.op(NOT, type, a);
            case 6 ->
                    out.call(
                            pick(sort.floating ? List.of(FMIN, FMAX) : INTEGER_FUNCTIONS),
                            type,
                            a,
                            value(sort, depth - 1));
            case 7 ->
                    out.call(
                            sort.floating ? FMA : BITSELECT,
                            type,
                            a,
                            value(sort, 0),
                            value(sort, 0));
            default ->
                    out.op(
                            pick(sort.floating ? List.of(F_ADD, F_SUB, F_MUL, F_DIV) : INTEGER_OPS),
                            type,
                            a,
                            value(sort, depth - 1));
        };
    }

    private int condition(int depth) {
        if (depth > 0 && random.nextInt(4) == 0) {
            return out.op(
                    pick(List.of(LOGICAL_AND, LOGICAL_OR, LOGICAL_EQUAL)),
                    out.bool(),
                    condition(0),
                    condition(depth - 1));
        }
        if (random.nextInt(3) == 0) {
            return out.op(pick(List.of(I_EQUAL, I_NOT_EQUAL)), out.bool(), below(2), out.word(0));
        }
        Sort sort = pick(SORTS);
        Opcode first = sort.floating ? F_ORD_EQUAL : I_EQUAL;
        Opcode opcode = Opcode.of(first.number + random.nextInt(sort.floating ? 12 : 10));
        return out.op(opcode, out.bool(), value(sort, depth), value(sort, 0));
    }

    /** The engines may differ in the bits of a NaN. */
    private void store(Sort sort, int place, int value) {
        int type = type(sort);
        int plain =
                sort.floating
                        ? out.op(
                                Opcode.SELECT,
                                type,
                                out.op(IS_NAN, out.bool(), value),
                                constant(sort),
                                value)
                        : value;
        out.statement(STORE, place, plain);
    }

    /** {@code together} says whether all work-items of a group get here. */
    private void statements(int depth, boolean together) {
        for (int i = 1 + random.nextInt(3); i > 0; i--) {
            int choice = random.nextInt(--budget < 0 || depth == 0 ? 6 : 12);
            switch (choice) {
                case 0, 1 -> output(together);
                case 6, 7 -> branch(depth - 1);
                case 8, 9 -> loop(depth - 1, together && barriers && random.nextBoolean());
                case 10 -> leave();
                case 11 -> select(depth - 1);
                default -> {
                    Sort sort = pick(SORTS);
                    int value = value(sort, 3);
                    out.statement(STORE, variable(sort), value);
                }
            }
        }
    }

    private void output(boolean together) {
        if (!inKernel) {
            return;
        }
        if (together && barriers) {
            exchange();
        } else if (random.nextInt(6) == 0) {
            int counter = out.at(type(WORD), out.scaled(below(4), 4, TestDevice.BUFFER - 16));
            out.wordOp(ATOMIC_I_ADD, counter, out.word(1), out.word(0), value(WORD, 1));
        } else {
            int index = random.nextInt(regions.size());
            Region region = regions.get(index);
            int owner = wild && random.nextBoolean() ? value(WORD, 1) : item;
            int offset = out.scaled(owner, region.stride, INPUT_BYTES + REGION_BYTES * index);
            store(region.sort, out.at(type(region.sort), offset), value(region.sort, 2));
        }
    }

    /** Passes values around the group through local memory. */
    private void exchange() {
        Sort sort = pick(SORTS);
        int type = type(sort);
        int element = out.pointer(ModuleWriter.LOCAL, type);
        int shared =
                out.declare(
                        VARIABLE,
                        out.pointer(ModuleWriter.LOCAL, out.array(type, 32)),
                        ModuleWriter.LOCAL);
        out.statement(
                STORE,
                out.op(ACCESS_CHAIN, element, shared, wild ? below(16) : localItem),
                value(sort, 1));
        out.barrier();
        int value = out.op(LOAD, type, out.op(ACCESS_CHAIN, element, shared, below(16)));
        out.barrier();
        out.statement(STORE, variable(sort), value);
    }

    private void branch(int depth) {
        int yes = out.id();
        int join = out.id();
        int no = random.nextBoolean() ? join : out.id();
        out.statement(BRANCH_CONDITIONAL, condition(1), yes, no);
        out.label(yes);
        statements(depth, false);
        if (no != join) {
            out.statement(BRANCH, random.nextInt(5) == 0 ? no : join);
            out.label(no);
            statements(depth, false);
        }
        out.enter(join);
    }

    private void select(int depth) {
        int[] labels = {out.id(), out.id(), out.id(), out.id()};
        out.statement(
                SWITCH,
                below(4),
                labels[3],
                0,
                labels[0],
                1,
                labels[1],
                3,
                labels[random.nextInt(3)]);
        for (int i = 0; i < 3; i++) {
            out.label(labels[i]);
            statements(depth, false);
            out.statement(BRANCH, labels[random.nextInt(i + 1, 4)]);
        }
        out.label(labels[3]);
    }

    private void loop(int depth, boolean together) {
        int counter = out.variable(type(WORD));
        int limit = together || random.nextBoolean() ? out.word(1 + random.nextInt(4)) : below(4);
        int head = out.id();
        int body = out.id();
        int end = out.id();
        out.statement(STORE, counter, out.word(0));
        out.enter(head);
        int index = out.wordOp(LOAD, counter);
        out.statement(
                STORE, counter, out.wordOp(I_ADD, index, out.word(wild ? random.nextInt(2) : 1)));
        out.statement(BRANCH_CONDITIONAL, out.op(U_LESS_THAN, out.bool(), index, limit), body, end);
        out.label(body);
        int outer = exits.size();
        if (!together) {
            exits.addAll(List.of(head, end));
        }
        ids.add(index);
        statements(depth, together);
        ids.removeLast();
        exits.subList(outer, exits.size()).clear();
        out.statement(BRANCH, head);
        out.label(end);
        if (random.nextBoolean()) {
            out.statement(STORE, variable(WORD), index);
        }
    }

    /** A conditional {@code break}, {@code continue} or {@code return}. */
    private void leave() {
        int next = out.id();
        if (!exits.isEmpty() && random.nextInt(5) != 0) {
            out.statement(BRANCH_CONDITIONAL, condition(1), pick(exits), next);
        } else if (!inKernel || !barriers || wild) {
            int away = out.id();
            out.statement(BRANCH_CONDITIONAL, condition(1), away, next);
            out.label(away);
            out.statement(
                    inKernel ? RETURN : RETURN_VALUE,
                    inKernel ? new int[0] : new int[] {value(WORD, 0)});
        } else {
            out.statement(BRANCH, next);
        }
        out.label(next);
    }
}
