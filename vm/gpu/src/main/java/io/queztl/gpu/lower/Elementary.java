package io.queztl.gpu.lower;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;

/**
 * The commonest functions of floats as vector code: each reduces its argument to a short interval,
 * and sums a Taylor series there.
 */
record Elementary(Builder code, Floats floats) {
    /** Up to here, three floats hold enough of pi to reduce an angle. */
    static final double LARGEST_ANGLE = 8192;

    private static final double LN_2 = Math.log(2);
    private static final int ONE = Float.floatToRawIntBits(1);

    /** The power of a base, which is given by its natural logarithm. */
    Node exp(Node argument, double logOfBase) {
        Node limit = floats.like(argument, 110 / logOfBase);
        Node x = code.op(Op.FMAX, floats.negate(limit), code.op(Op.FMIN, limit, argument));
        Node twos = code.round(Rounding.NEAREST_EVEN, floats.mul(x, logOfBase / LN_2));
        Node rest = reduce(x, twos, LN_2 / logOfBase, 2);
        double[] series = new double[8];
        series[0] = 1;
        for (int i = 1; i < series.length; i++) {
            series[i] = series[i - 1] * logOfBase / i;
        }
        // Two factors reach the results that overflow or are subnormal.
        Node exponent = code.op(Op.TO_INT, twos);
        Node half = code.op(Op.SAR, exponent, 1);
        Node scaled = floats.mul(floats.polynomial(rest, series), powerOfTwo(half));
        return floats.mul(scaled, powerOfTwo(code.sub(exponent, half)));
    }

    private Node powerOfTwo(Node exponent) {
        return code.op(Op.ADD, code.op(Op.SHL, exponent, 23), ONE);
    }

    /** Subtracts a multiple of a period, which is split into some floats. */
    private Node reduce(Node x, Node multiple, double period, int parts) {
        Node rest = x;
        double left = period;
        for (int i = 0; i < parts && left != 0; i++) {
            rest = floats.fma(multiple, floats.like(x, -left), rest);
            left -= (float) left;
        }
        return rest;
    }

    /** The logarithm to a base, which is given by its natural logarithm. */
    Node log(Node x, double logOfBase) {
        Node tiny = floats.less(x, Float.MIN_NORMAL);
        Node normal = code.select(tiny, floats.mul(x, 0x1p32), x);
        int lowest = Float.floatToRawIntBits((float) Math.sqrt(0.5));
        Node exponent = code.op(Op.SAR, code.op(Op.SUB, normal, lowest), 23);
        Node mantissa = code.sub(normal, code.op(Op.SHL, exponent, 23));
        Node twos = code.op(Op.INT_TO_FLOAT, code.sub(exponent, code.op(Op.AND, tiny, 32)));
        // With f = m - 1 and s = f / (m + 1), log m = 2 atanh s = f + s (2/3 s^2 + ... - f).
        Node one = floats.like(x, 1);
        Node f = floats.sub(mantissa, one);
        Node s = floats.div(f, floats.add(mantissa, one));
        Node square = floats.mul(s, s);
        Node series = floats.polynomial(square, 2.0 / 3, 2.0 / 5, 2.0 / 7, 2.0 / 9);
        Node small = floats.mul(s, floats.fma(series, square, floats.negate(f)));
        Node scale = floats.like(x, 1 / logOfBase);
        Node part = floats.fma(f, scale, floats.mul(small, scale));
        Node result = floats.fma(twos, floats.like(x, LN_2 / logOfBase), part);
        Node ordinary =
                code.op(Op.UNSIGNED_LESS, x, Float.floatToRawIntBits(Float.POSITIVE_INFINITY));
        Node other = code.select(floats.less(x, 0), floats.like(x, Double.NaN), x);
        Node infinite = floats.like(x, Double.NEGATIVE_INFINITY);
        return code.select(floats.equal(x, 0), infinite, code.select(ordinary, result, other));
    }

    /** The sine of an angle plus some quarter turns. */
    Node sin(Node x, int quarters) {
        Node size = floats.abs(x);
        Node turns = code.round(Rounding.NEAREST_EVEN, floats.mul(size, 2 / Math.PI));
        Node rest = reduce(size, turns, Math.PI / 2, 2);
        double third = Math.PI / 2 - (float) (Math.PI / 2);
        third = third - (float) third + Math.cos(Math.PI / 2);
        rest = floats.fma(turns, floats.like(x, -third), rest);
        Node square = floats.mul(rest, rest);
        Node odd = floats.polynomial(square, -1.0 / 6, 1.0 / 120, -1.0 / 5040, 1.0 / 362880);
        Node sine = floats.fma(floats.mul(square, rest), odd, rest);
        Node cosine =
                floats.polynomial(
                        square, 1, -0.5, 1.0 / 24, -1.0 / 720, 1.0 / 40320, -1.0 / 3628800);
        Node quadrant = code.op(Op.ADD, code.op(Op.TO_INT, turns), quarters);
        Node value = code.select(code.op(Op.EQUAL, code.op(Op.AND, quadrant, 1), 0), sine, cosine);
        Node sign = code.op(Op.SHL, quadrant, 30);
        sign = quarters == 0 ? code.op(Op.XOR, sign, x) : sign;
        return code.op(Op.XOR, value, code.op(Op.AND, sign, Integer.MIN_VALUE));
    }
}
