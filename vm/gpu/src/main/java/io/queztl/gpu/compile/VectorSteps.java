package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Operand.Register;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.Op;
import java.util.Arrays;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;

/**
 * Operations on vector registers, for AVX2 and AVX-512. A condition is a vector in both; mask
 * register 1 is used only within a step.
 */
record VectorSteps(Steps steps, Assembler code) {
    static final int MASK = 1;

    private static final int NONE = Assembler.NONE;
    private static final int SELECT_TABLE = 0xca;

    Virtual binary(Mnemonic opcode, Virtual a, Virtual b) {
        return steps.value(
                true,
                Steps.SECOND,
                (d, x) -> code.vector(opcode, d, Steps.number(x[0]), x[1]),
                a,
                b);
    }

    Virtual commutative(Mnemonic opcode, Virtual a, Virtual b) {
        return steps.value(
                true,
                Steps.ANY,
                (d, x) -> {
                    int first = x[0] instanceof Register ? 0 : 1;
                    code.vector(opcode, d, Steps.number(x[first]), x[1 - first]);
                },
                a,
                b);
    }

    Virtual unary(Mnemonic opcode, int immediate, Virtual a) {
        return steps.value(
                true, Steps.FIRST, (d, x) -> code.vector(opcode, d, 0, x[0], immediate, 0), a);
    }

    Virtual and(Virtual a, Virtual b) {
        Virtual all = steps.vector(-1);
        return a == all ? b : b == all ? a : commutative(Mnemonic.VPAND, a, b);
    }

    Virtual add(Virtual a, Virtual b) {
        return b == steps.vector(0) ? a : commutative(Mnemonic.VPADDD, a, b);
    }

    /** Each lane takes the lane of the source that a function names. */
    Virtual permute(Virtual source, IntUnaryOperator lane) {
        return binary(Mnemonic.VPERMD, steps.vector(lane), source);
    }

    /** A constant condition. */
    Virtual lanes(IntPredicate holds) {
        return steps.vector(lane -> holds.test(lane) ? -1 : 0);
    }

    Virtual select(Virtual condition, Virtual yes, Virtual no) {
        if (condition == steps.vector(-1)) {
            return yes;
        }
        if (code.evex) {
            return ternary(SELECT_TABLE, condition, yes, no);
        }
        return steps.value(
                true,
                Steps.SECOND,
                (d, x) ->
                        code.vector(
                                Mnemonic.VBLENDVPS,
                                d,
                                Steps.number(x[2]),
                                x[1],
                                Steps.number(x[0]) << 4,
                                0),
                condition,
                yes,
                no);
    }

    Virtual ternary(int table, Virtual... in) {
        return steps.value(
                true,
                Steps.ANY,
                (d, x) -> {
                    int first = takeOver(d, x);
                    int second = (first + 1) % 3;
                    second = x[second] instanceof Register ? second : (first + 2) % 3;
                    int[] columns = new int[3];
                    Arrays.setAll(columns, _ -> LogicFusion.COLUMNS.get(2));
                    columns[first] = LogicFusion.COLUMNS.get(0);
                    columns[second] = LogicFusion.COLUMNS.get(1);
                    int moved = Evaluator.ternary(table, columns[0], columns[1], columns[2]) & 0xff;
                    code.vector(
                            Mnemonic.VPTERNLOGD,
                            d,
                            Steps.number(x[second]),
                            x[3 - first - second],
                            moved,
                            0);
                },
                in);
    }

    Virtual fma(boolean wide, Virtual... in) {
        return steps.value(
                true,
                Steps.ANY,
                (d, x) -> {
                    int first = takeOver(d, x);
                    if (first == 2) {
                        int second = x[0] instanceof Register ? 0 : 1;
                        code.vector(
                                Mnemonic.VFMADD231PS.forDoubles(wide),
                                d,
                                Steps.number(x[second]),
                                x[1 - second]);
                    } else if (x[2] instanceof Register(int addend)) {
                        code.vector(Mnemonic.VFMADD132PS.forDoubles(wide), d, addend, x[1 - first]);
                    } else {
                        code.vector(
                                Mnemonic.VFMADD213PS.forDoubles(wide),
                                d,
                                Steps.number(x[1 - first]),
                                x[2]);
                    }
                },
                in);
    }

    /** For an instruction that overwrites a source: makes the result's register hold one. */
    private int takeOver(int result, Operand[] sources) {
        int chosen = Arrays.asList(sources).indexOf(new Register(result));
        if (chosen < 0) {
            chosen =
                    !(sources[0] instanceof Register)
                            ? 0
                            : !(sources[1] instanceof Register) ? 1 : 2;
            code.vector(Mnemonic.VMOVUPS, result, 0, sources[chosen]);
        }
        return chosen;
    }

    Virtual compare(Mnemonic opcode, int immediate, Virtual a, Virtual b) {
        return steps.value(
                true,
                Steps.SECOND,
                (d, x) -> {
                    code.vector(
                            opcode, code.evex ? MASK : d, Steps.number(x[0]), x[1], immediate, 0);
                    if (code.evex) {
                        code.vector(
                                Mnemonic.VPMOVM2D.forDoubles(opcode.wide != 0),
                                d,
                                0,
                                new Register(MASK));
                    }
                },
                a,
                b);
    }

    Virtual unsignedLess(Virtual a, Virtual b) {
        if (code.evex) {
            return compare(Mnemonic.VPCMPUD, 1, a, b);
        }
        Virtual sign = steps.vector(Integer.MIN_VALUE);
        return compare(
                Mnemonic.VPCMPGTD,
                NONE,
                commutative(Mnemonic.VPXOR, b, sign),
                commutative(Mnemonic.VPXOR, a, sign));
    }

    Virtual shift(Op op, Virtual a, int count) {
        if (op == Op.ROTATE && !code.evex) {
            return commutative(Mnemonic.VPOR, shift(Op.SHL, a, count), shift(Op.SHR, a, -count));
        }
        int kind = op == Op.ROTATE ? 1 : op == Op.SHR ? 2 : op == Op.SAR ? 4 : 6;
        return shift(Mnemonic.SHIFT_WORDS, kind, a, count & 31);
    }

    private Virtual shift(Mnemonic opcode, int kind, Virtual a, int count) {
        int inMemory = code.evex ? Steps.FIRST : Steps.NO_SOURCE;
        return steps.value(
                true, inMemory, (d, x) -> code.vector(opcode, kind, d, x[0], count, 0), a);
    }

    Virtual shift(Op op, Virtual a, Virtual count) {
        if (op != Op.ROTATE) {
            Mnemonic opcode =
                    op == Op.SHL
                            ? Mnemonic.VPSLLVD
                            : op == Op.SHR ? Mnemonic.VPSRLVD : Mnemonic.VPSRAVD;
            return binary(opcode, a, and(count, steps.vector(31)));
        }
        if (code.evex) {
            return binary(Mnemonic.VPROLVD, a, count);
        }
        Virtual back = binary(Mnemonic.VPSUBD, steps.vector(0), count);
        return commutative(Mnemonic.VPOR, shift(Op.SHL, a, count), shift(Op.SHR, a, back));
    }

    Virtual mulHigh(Virtual a, Virtual b) {
        Virtual even = commutative(Mnemonic.VPMULUDQ, a, b);
        Virtual odd = commutative(Mnemonic.VPMULUDQ, oddLanes(a), oddLanes(b));
        return select(lanes(lane -> lane % 2 == 1), odd, oddLanes(even));
    }

    private Virtual oddLanes(Virtual a) {
        return shift(Mnemonic.SHIFT_PAIRS, 2, a, 32);
    }

    /** The vector that starts with a scalar and has a stride. */
    Virtual spread(Virtual scalar, int stride) {
        if (scalar.home instanceof Operand.Immediate(int value)) {
            return steps.vector(lane -> value + lane * stride);
        }
        Virtual same = steps.value(true, Steps.FIRST, (d, x) -> broadcast(d, x[0]), scalar);
        return stride == 0 ? same : add(same, steps.vector(lane -> lane * stride));
    }

    private void broadcast(int result, Operand source) {
        if (!(source instanceof Register)) {
            code.vector(Mnemonic.VPBROADCASTD, result, 0, source);
        } else if (code.evex) {
            code.vector(Mnemonic.VPBROADCASTD_GENERAL, result, 0, source);
        } else {
            code.moveLane(Mnemonic.VMOVD, result, source);
            code.vector(Mnemonic.VPBROADCASTD, result, 0, new Register(result));
        }
    }

    Virtual firstLane(Virtual a) {
        return steps.value(
                false,
                Steps.NO_SOURCE,
                (d, x) -> code.moveLane(Mnemonic.VMOVD_STORE, Steps.number(x[0]), new Register(d)),
                a);
    }

    /** Sets the zero flag if a vector is all zeros. */
    void emitTest(int vector) {
        if (code.evex) {
            emitMask(vector);
            code.vex(Mnemonic.KORTESTW, 0, MASK, 0, new Register(MASK), NONE);
        } else {
            code.vector(Mnemonic.VPTEST, vector, 0, new Register(vector));
        }
    }

    /** Sets the mask register from a condition. */
    void emitMask(int vector) {
        code.vector(Mnemonic.VPTESTMD, MASK, vector, new Register(vector));
    }
}
