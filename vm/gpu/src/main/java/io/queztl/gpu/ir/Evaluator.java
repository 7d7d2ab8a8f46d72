package io.queztl.gpu.ir;

/** The meaning of the arithmetic operations, for the interpreter and for folding constants. */
public final class Evaluator {
    private static final Rounding[] ROUNDINGS = Rounding.values();
    private static final Comparison[] COMPARISONS = Comparison.values();

    private Evaluator() {}

    /**
     * Computes the bits of a result from those of the operands. Only the low half of a word counts.
     *
     * @param wide whether the first operand is a double
     */
    public static long evaluate(Op op, boolean wide, int immediate, long a, long b, long c) {
        int x = (int) a;
        int y = (int) b;
        return switch (op) {
            case ADD -> x + y;
            case SUB -> x - y;
            case MUL -> x * y;
            case MUL_HIGH -> Integer.toUnsignedLong(x) * Integer.toUnsignedLong(y) >>> 32;
            case AND -> a & b;
            case OR -> a | b;
            case XOR -> a ^ b;
            case SHL -> x << y;
            case SHR -> x >>> y;
            case SAR -> x >> y;
            case ROTATE -> Integer.rotateLeft(x, y);
            case MIN -> Math.min(x, y);
            case MAX -> Math.max(x, y);
            case UNSIGNED_MIN -> Integer.compareUnsigned(x, y) < 0 ? x : y;
            case UNSIGNED_MAX -> Integer.compareUnsigned(x, y) > 0 ? x : y;
            case EQUAL -> x == y ? -1 : 0;
            case LESS -> x < y ? -1 : 0;
            case UNSIGNED_LESS -> Integer.compareUnsigned(x, y) < 0 ? -1 : 0;
            case SELECT -> x != 0 ? b : c;
            case TERNARY -> ternary(immediate, x, y, (int) c);
            case INT_TO_FLOAT -> Float.floatToRawIntBits(x);
            case INT_TO_DOUBLE -> Double.doubleToRawLongBits(x);
            case PACK -> b << 32 | Integer.toUnsignedLong(x);
            case LOW -> x;
            case HIGH -> a >> 32;
            default -> floating(op, wide, immediate, a, b, c);
        };
    }

    /** Applies a truth table, in which the first operand selects the upper half. */
    public static int ternary(int table, int a, int b, int c) {
        int result = 0;
        for (int row = 0; row < 8; row++) {
            if ((table >> row & 1) != 0) {
                result |=
                        ((row & 4) != 0 ? a : ~a)
                                & ((row & 2) != 0 ? b : ~b)
                                & ((row & 1) != 0 ? c : ~c);
            }
        }
        return result;
    }

    /** Floats are computed as doubles, which gives the same results for all but the fused one. */
    private static long floating(Op op, boolean wide, int immediate, long a, long b, long c) {
        double x = number(wide, a);
        double y = number(wide, b);
        double z = number(wide, c);
        return switch (op) {
            case FADD -> bits(wide, x + y);
            case FSUB -> bits(wide, x - y);
            case FMUL -> bits(wide, x * y);
            case FDIV -> bits(wide, x / y);
            case FMIN -> x < y ? a : b;
            case FMAX -> x > y ? a : b;
            case FMA ->
                    bits(
                            wide,
                            wide ? Math.fma(x, y, z) : Math.fma((float) x, (float) y, (float) z));
            case SQRT -> bits(wide, Math.sqrt(x));
            case ROUND -> bits(wide, round(ROUNDINGS[immediate], x));
            case COMPARE -> compare(COMPARISONS[immediate], x, y) ? -1 : 0;
            case TO_INT -> x < 0x1p31 ? (int) x : Integer.MIN_VALUE;
            case FLOAT_TO_DOUBLE -> bits(true, x);
            case DOUBLE_TO_FLOAT -> bits(false, x);
            default -> throw new IllegalArgumentException(op + " is not arithmetic");
        };
    }

    /** The float or double that has these bits. */
    public static double number(boolean wide, long bits) {
        return wide ? Double.longBitsToDouble(bits) : Float.intBitsToFloat((int) bits);
    }

    /** The bits of a double, or of the nearest float. */
    public static long bits(boolean wide, double number) {
        return wide ? Double.doubleToRawLongBits(number) : Float.floatToRawIntBits((float) number);
    }

    /** Rounds to an integer. */
    public static double round(Rounding rounding, double x) {
        return switch (rounding) {
            case NEAREST_EVEN -> Math.rint(x);
            case DOWN -> Math.floor(x);
            case UP -> Math.ceil(x);
            case TOWARD_ZERO -> x < 0 ? Math.ceil(x) : Math.floor(x);
        };
    }

    private static boolean compare(Comparison comparison, double x, double y) {
        return switch (comparison) {
            case EQUAL -> x == y;
            case LESS -> x < y;
            case LESS_OR_EQUAL -> x <= y;
            case UNORDERED -> Double.isNaN(x) || Double.isNaN(y);
        };
    }
}
