package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Type.Kind;

/** OpenCL's built-in functions of integers. */
record IntegerFunctions(Builder code, Integers ints) {
    Value apply(BuiltIn function, Operands in) {
        int arity =
                switch (function) {
                    case S_ABS, U_ABS, CLZ, CTZ, POPCOUNT -> 1;
                    case S_CLAMP, U_CLAMP, S_MAD_HI, U_MAD_HI -> 3;
                    case S_MAD_SAT, U_MAD_SAT, S_MAD24, U_MAD24 -> 3;
                    default -> 2;
                };
        return in.map(Kind.INT, arity, x -> apply(function, x[0], x[arity / 2], x[arity - 1]));
    }

    private Scalar apply(BuiltIn function, Scalar a, Scalar b, Scalar c) {
        boolean signed = function.name().startsWith("S_");
        int bits = a.bits();
        Op right = signed ? Op.SAR : Op.SHR;
        return switch (function) {
            case S_ABS -> ints.abs(a);
            case U_ABS -> a;
            case S_ABS_DIFF, U_ABS_DIFF -> ints.sub(ints.max(a, b, signed), ints.min(a, b, signed));
            case U_ADD_SAT -> ints.add(a, ints.min(b, ints.not(a), false));
            case U_SUB_SAT -> ints.sub(a, ints.min(a, b, false));
            case S_ADD_SAT -> saturate(a, ints.add(a, b), ints.not(xor(a, b)));
            case S_SUB_SAT -> saturate(a, ints.sub(a, b), xor(a, b));
            case S_HADD, U_HADD ->
                    ints.add(ints.logic(Op.AND, a, b), ints.shift(right, xor(a, b), 1));
            case S_RHADD, U_RHADD ->
                    ints.sub(ints.logic(Op.OR, a, b), ints.shift(right, xor(a, b), 1));
            case S_CLAMP, U_CLAMP -> ints.min(ints.max(a, b, signed), c, signed);
            case S_MAX, U_MAX -> ints.max(a, b, signed);
            case S_MIN, U_MIN -> ints.min(a, b, signed);
            case S_MUL_HI, U_MUL_HI -> ints.mulHigh(a, b, signed);
            case S_MAD_HI, U_MAD_HI -> ints.add(ints.mulHigh(a, b, signed), c);
            case S_MAD_SAT, U_MAD_SAT -> multiplyAddSaturated(a, b, c, signed);
            case S_MUL24, U_MUL24 -> ints.mul(a, b);
            case S_MAD24, U_MAD24 -> ints.add(ints.mul(a, b), c);
            case POPCOUNT -> ints.countOnes(a);
            case CTZ -> {
                Scalar below = ints.sub(a, ints.constant(1, bits));
                yield ints.countOnes(ints.logic(Op.AND, ints.not(a), below));
            }
            case CLZ -> {
                Scalar filled = a;
                for (int step = 1; step < bits; step *= 2) {
                    filled = ints.logic(Op.OR, filled, ints.shift(Op.SHR, filled, step));
                }
                yield ints.countOnes(ints.not(filled));
            }
            case ROTATE -> rotate(a, b.low());
            case S_UPSAMPLE, U_UPSAMPLE -> {
                require(bits <= 32, "an operand has a wrong width");
                Scalar high = ints.shift(Op.SHL, ints.resize(a, 2 * bits, false), bits);
                yield ints.logic(Op.OR, high, ints.resize(b, 2 * bits, false));
            }
            default -> throw new IllegalArgumentException(function.name());
        };
    }

    private Scalar xor(Scalar a, Scalar b) {
        return ints.logic(Op.XOR, a, b);
    }

    private Scalar rotate(Scalar a, Node count) {
        if (a.bits() == 32) {
            return ints.make(code.op(Op.ROTATE, a.low(), count), 32);
        }
        Node left = code.op(Op.AND, count, a.bits() - 1);
        Node right = code.op(Op.AND, code.sub(code.word(0), count), a.bits() - 1);
        return ints.logic(Op.OR, ints.shift(Op.SHL, a, left), ints.shift(Op.SHR, a, right));
    }

    /** A signed sum has overflowed if its sign differs from a's while the risk is negative. */
    private Scalar saturate(Scalar a, Scalar result, Scalar risk) {
        Node overflow = ints.isNegative(ints.logic(Op.AND, risk, xor(a, result)));
        return ints.select(overflow, limit(a), result);
    }

    /** The signed limit on the side of a number. */
    private Scalar limit(Scalar side) {
        int bits = side.bits();
        return ints.select(
                ints.isNegative(side), ints.least(bits, true), ints.greatest(bits, true));
    }

    private Scalar multiplyAddSaturated(Scalar a, Scalar b, Scalar c, boolean signed) {
        int bits = a.bits();
        Scalar low = ints.add(ints.mul(a, b), c);
        Node carry = code.op(Op.AND, ints.less(low, c, false), 1);
        Scalar high = ints.add(ints.mulHigh(a, b, signed), ints.make(carry, bits));
        if (!signed) {
            return ints.select(ints.isZero(high), low, ints.greatest(bits, false));
        }
        high = ints.add(high, ints.shift(Op.SAR, c, bits - 1));
        return ints.select(ints.equal(high, ints.shift(Op.SAR, low, bits - 1)), low, limit(high));
    }
}
