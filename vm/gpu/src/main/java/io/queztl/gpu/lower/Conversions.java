package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;

/** Conversions between scalars, with OpenCL's rounding modes and saturation. */
record Conversions(Builder code, Integers ints, Floats floats) {
    private static final int HALF_INFINITY = 0x7c00;

    /** The mode that SPIR-V's {@code FPRoundingMode} names. */
    static Rounding rounding(int mode) {
        return switch (mode) {
            case 1 -> Rounding.TOWARD_ZERO;
            case 2 -> Rounding.UP;
            case 3 -> Rounding.DOWN;
            default -> Rounding.NEAREST_EVEN;
        };
    }

    /** Converts to the nearest integer of another type. */
    Scalar saturate(Scalar a, boolean fromSigned, int bits, boolean toSigned) {
        int from = a.bits();
        Scalar x = a;
        if (fromSigned && (!toSigned || bits < from)) {
            x = ints.max(x, ints.constant(toSigned ? -1L << bits - 1 : 0, from), true);
        }
        int magnitude = toSigned ? bits - 1 : bits;
        if (magnitude < (fromSigned ? from - 1 : from)) {
            x = ints.min(x, ints.constant((1L << magnitude) - 1, from), fromSigned);
        }
        return ints.resize(x, bits, fromSigned);
    }

    Scalar toInteger(Node number, int bits, boolean signed, Rounding rounding, boolean saturated) {
        Node x = rounding == Rounding.TOWARD_ZERO ? number : code.round(rounding, number);
        Scalar result;
        if (bits < 32 || bits == 32 && signed) {
            result = ints.make(code.op(Op.TO_INT, x), bits);
        } else if (bits == 32) {
            result = ints.make(ints.doubleToUnsigned(toDouble(x)), bits);
        } else {
            Node whole = code.round(Rounding.TOWARD_ZERO, toDouble(x));
            Node high = code.round(Rounding.DOWN, floats.mul(whole, 0x1p-32));
            Node low = floats.fma(high, code.number(true, -0x1p32), whole);
            Node highWord = signed ? code.op(Op.TO_INT, high) : ints.doubleToUnsigned(high);
            result = ints.make(ints.doubleToUnsigned(low), highWord, bits);
        }
        if (saturated) {
            double limit = Math.scalb(1.0, signed ? bits - 1 : bits);
            result = ints.select(floats.less(x, limit), result, ints.greatest(bits, signed));
            result =
                    ints.select(
                            floats.less(x, signed ? -limit : 0), ints.least(bits, signed), result);
            result = ints.select(floats.isNan(x), ints.constant(0, bits), result);
        }
        return result;
    }

    Scalar fromInteger(Scalar a, boolean signed, Type type, Rounding rounding) {
        require(type.bits > 16, "the device cannot compute with half");
        boolean wide = type.bits == 64;
        boolean nearest = rounding == Rounding.NEAREST_EVEN;
        if (a.bits() <= (wide ? 32 : 24) || nearest && (!a.isPair() || a.high().is(0))) {
            Node word = ints.resize(a, 32, signed).low();
            boolean fitsInt = a.bits() < 32 || signed && !a.isPair();
            if (fitsInt) {
                return Scalar.number(
                        code, code.op(wide ? Op.INT_TO_DOUBLE : Op.INT_TO_FLOAT, word));
            }
            return Scalar.number(code, wide ? ints.unsignedToDouble(word) : unsignedToFloat(word));
        }
        Scalar x = ints.resize(a, 64, signed);
        if (wide && nearest) {
            Node high =
                    signed ? code.op(Op.INT_TO_DOUBLE, x.high()) : ints.unsignedToDouble(x.high());
            Node low = ints.unsignedToDouble(x.low());
            return Scalar.number(code, floats.fma(high, code.number(true, 0x1p32), low));
        }
        return Words.call(code, type, x, value -> fromLong(value, signed, wide, rounding));
    }

    private Node unsignedToFloat(Node word) {
        Node high = code.op(Op.INT_TO_FLOAT, code.op(Op.SHR, word, 16));
        Node low = code.op(Op.INT_TO_FLOAT, code.op(Op.AND, word, 0xffff));
        return floats.fma(high, code.number(false, 0x1p16), low);
    }

    private static long fromLong(long value, boolean signed, boolean wide, Rounding rounding) {
        boolean negative = signed && value < 0;
        long magnitude = negative ? -value : value;
        int dropped = Math.max(0, 64 - Long.numberOfLeadingZeros(magnitude) - (wide ? 53 : 24));
        long kept = magnitude >>> dropped;
        double fraction = Math.scalb((double) (magnitude - (kept << dropped)), -dropped);
        double rounded = Math.scalb((double) round(kept, fraction, negative, rounding), dropped);
        return Evaluator.bits(wide, negative ? -rounded : rounded);
    }

    /** Rounds a magnitude that is given as its whole part and its fraction. */
    private static long round(long whole, double fraction, boolean negative, Rounding rounding) {
        boolean away =
                switch (rounding) {
                    case NEAREST_EVEN -> fraction > 0.5 || fraction == 0.5 && (whole & 1) != 0;
                    case TOWARD_ZERO -> false;
                    case UP -> fraction > 0 && !negative;
                    case DOWN -> fraction > 0 && negative;
                };
        return away ? whole + 1 : whole;
    }

    Node toDouble(Node x) {
        return x.wide ? x : code.op(Op.FLOAT_TO_DOUBLE, x);
    }

    /** Converts between half, float and double. */
    Scalar resize(Scalar a, Type type, Rounding rounding) {
        if (type.bits == a.bits()) {
            return a;
        }
        boolean wide = type.bits == 64;
        if (a.bits() == 16) {
            return Words.call(
                    code, type, a, x -> Evaluator.bits(wide, Float.float16ToFloat((short) x)));
        }
        if (type.bits == 16) {
            boolean from = a.low().wide;
            return Words.call(code, type, a, x -> toHalf(Evaluator.number(from, x), rounding));
        }
        if (wide || rounding == Rounding.NEAREST_EVEN) {
            return Scalar.number(
                    code, code.op(wide ? Op.FLOAT_TO_DOUBLE : Op.DOUBLE_TO_FLOAT, a.low()));
        }
        return Words.call(code, type, a, x -> toFloat(Double.longBitsToDouble(x), rounding));
    }

    private static long toFloat(double x, Rounding rounding) {
        float nearest = (float) x;
        boolean up = rounding == Rounding.UP || rounding == Rounding.TOWARD_ZERO && x < 0;
        if (up ? nearest < x : nearest > x) {
            nearest = up ? Math.nextUp(nearest) : Math.nextDown(nearest);
        }
        return Float.floatToRawIntBits(nearest);
    }

    private static long toHalf(double x, Rounding rounding) {
        if (!Double.isFinite(x)) {
            return Float.floatToFloat16((float) x) & 0xffff;
        }
        boolean negative = Double.doubleToRawLongBits(x) < 0;
        // Beyond this, each mode gives what it gives here: the greatest half, or infinity.
        double magnitude = Math.min(Math.abs(x), 65535);
        int exponent = Math.max(Math.getExponent(magnitude), -14);
        double scaled = Math.scalb(magnitude, 10 - exponent);
        long rounded = round((long) scaled, scaled % 1, negative, rounding);
        return Math.min((exponent + 14 << 10) + rounded, HALF_INFINITY) | (negative ? 0x8000 : 0);
    }

    /** Reads the bits of a value as another type of the same size. */
    Value bitcast(Value value, Type type) {
        Type from = value.type().component();
        Type to = type.component();
        require(
                from.isScalar()
                        && to.isScalar()
                        && from.bits * value.size() == to.bits * type.leaves().size(),
                "a bitcast changes the size");
        return Value.of(
                type,
                index -> {
                    Scalar result = ints.constant(0, to.bits);
                    int start = index * to.bits;
                    for (int i = start / from.bits; i * from.bits < start + to.bits; i++) {
                        Scalar part = value.get(i).toBits(code);
                        if (from.kind == Kind.BOOL) {
                            part = ints.make(part.low(), 1);
                        }
                        int shift = i * from.bits - start;
                        part = shift < 0 ? ints.shift(Op.SHR, part, -shift) : part;
                        part = ints.resize(part, to.bits, false);
                        part = shift > 0 ? ints.shift(Op.SHL, part, shift) : part;
                        result = shift <= 0 ? part : ints.logic(Op.OR, result, part);
                    }
                    Node low = to.kind == Kind.BOOL ? code.not(ints.isZero(result)) : result.low();
                    return Scalar.fromBits(code, to, low, result.high());
                });
    }
}
