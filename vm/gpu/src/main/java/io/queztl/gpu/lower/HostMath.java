package io.queztl.gpu.lower;

import io.queztl.gpu.spirv.BuiltIn;

/**
 * The mathematical functions that run as Java code. They compute in doubles, so that a float is
 * rounded once. Special values are those of OpenCL 1.2, section 7.5.
 */
final class HostMath {
    private HostMath() {}

    /** A function of one or two arguments. An integer is passed and returned as a double. */
    static double apply(BuiltIn function, boolean wide, double x, double y) {
        return switch (function) {
            case ACOS -> Math.acos(x);
            case ACOSH -> acosh(x);
            case ACOSPI -> Math.acos(x) / Math.PI;
            case ASIN -> Math.asin(x);
            case ASINH -> Math.copySign(asinh(Math.abs(x)), x);
            case ASINPI -> Math.asin(x) / Math.PI;
            case ATAN -> Math.atan(x);
            case ATAN2 -> Math.atan2(x, y);
            case ATANH -> Math.copySign(Math.log1p(2 * Math.abs(x) / (1 - Math.abs(x))) / 2, x);
            case ATANPI -> Math.atan(x) / Math.PI;
            case ATAN2PI -> Math.atan2(x, y) / Math.PI;
            case CBRT -> Math.cbrt(x);
            case COS -> Math.cos(x);
            case COSH -> Math.cosh(x);
            case COSPI -> cosPi(x);
            case ERF -> SpecialFunctions.erf(x);
            case ERFC -> SpecialFunctions.erfc(x);
            case EXP -> Math.exp(x);
            case EXP2 -> Math.pow(2, x);
            case EXP10 -> Math.pow(10, x);
            case EXPM1 -> Math.expm1(x);
            case FMOD -> x % y;
            case FREXP -> Math.scalb(x, -exponent(x));
            case HYPOT -> Math.hypot(x, y);
            case ILOGB ->
                    x == 0
                            ? Integer.MIN_VALUE
                            : Double.isFinite(x) ? exponent(x) - 1 : Integer.MAX_VALUE;
            case LDEXP -> Math.scalb(x, (int) y);
            case LGAMMA, LGAMMA_R -> SpecialFunctions.logGamma(x);
            case LOG -> Math.log(x);
            case LOG2 -> log2(x);
            case LOG10 -> Math.log10(x);
            case LOG1P -> Math.log1p(x);
            case LOGB ->
                    x == 0
                            ? Double.NEGATIVE_INFINITY
                            : Double.isFinite(x) ? exponent(x) - 1 : Math.abs(x);
            case NEXTAFTER -> wide ? Math.nextAfter(x, y) : Math.nextAfter((float) x, y);
            case POW, POWN -> x == 1 || x == -1 && Double.isInfinite(y) ? 1 : Math.pow(x, y);
            case POWR -> powr(x, y);
            case REMAINDER, REMQUO -> Math.IEEEremainder(x, y);
            case ROOTN -> root(x, (int) y);
            case SIN -> Math.sin(x);
            case SINH -> Math.sinh(x);
            case SINPI -> sinPi(x);
            case TAN -> Math.tan(x);
            case TANH -> Math.tanh(x);
            case TANPI -> sinPi(x) / cosPi(x);
            case TGAMMA -> SpecialFunctions.gamma(x);
            default -> throw new IllegalArgumentException(function.name());
        };
    }

    /** The integer that a function stores through its pointer, or 0. */
    static int stored(BuiltIn function, double x, double y) {
        return switch (function) {
            case FREXP -> exponent(x);
            case LGAMMA_R ->
                    x > 0 ? 1 : x == Math.rint(x) || Double.isNaN(x) ? 0 : sinPi(x) < 0 ? -1 : 1;
            case REMQUO -> {
                // The low seven bits of the quotient depend only on x modulo 128 y.
                double divisor = Math.abs(y);
                double rest = Math.abs(x) % (128 * divisor);
                double quotient = rest / divisor - Math.IEEEremainder(rest, divisor) / divisor;
                int low = (int) Math.rint(quotient) & 127;
                yield x < 0 != y < 0 ? -low : low;
            }
            default -> 0;
        };
    }

    /** The power of two that leaves a magnitude from a half to below one. */
    private static int exponent(double x) {
        if (x == 0 || !Double.isFinite(x)) {
            return 0;
        }
        return Math.abs(x) < 1 ? Math.getExponent(x * 0x1p64) - 63 : Math.getExponent(x) + 1;
    }

    private static double acosh(double x) {
        if (x > 0x1p28) {
            return Math.log(x) + Math.log(2);
        }
        double t = x - 1;
        return t < 0 ? Double.NaN : Math.log1p(t + Math.sqrt(Math.fma(t, t, 2 * t)));
    }

    private static double asinh(double x) {
        if (x > 0x1p28) {
            return Math.log(x) + Math.log(2);
        }
        return Math.log1p(x + x * x / (1 + Math.sqrt(Math.fma(x, x, 1))));
    }

    private static double log2(double x) {
        int exponent = exponent(x);
        exponent -= Math.scalb(x, -exponent) < Math.sqrt(0.5) ? 1 : 0;
        return Math.fma(Math.log(Math.scalb(x, -exponent)), 1.4426950408889634, exponent);
    }

    static double sinPi(double x) {
        double rest = Math.IEEEremainder(x, 2);
        double folded = Math.min(Math.abs(rest), 1 - Math.abs(rest));
        return folded == 0 ? Math.copySign(0, x) : Math.copySign(Math.sin(Math.PI * folded), rest);
    }

    private static double cosPi(double x) {
        double rest = Math.abs(Math.IEEEremainder(x, 2));
        return rest < 0.25 ? Math.cos(Math.PI * rest) : Math.sin(Math.PI * (0.5 - rest));
    }

    private static double powr(double x, double y) {
        boolean undefined = x < 0 || Double.isNaN(x) || y == 0 && (x == 0 || Double.isInfinite(x));
        return undefined ? Double.NaN : Math.pow(Math.abs(x), y);
    }

    private static double root(double x, int n) {
        boolean odd = (n & 1) != 0;
        if (n == 0 || x < 0 && !odd) {
            return Double.NaN;
        }
        double inverse = 1.0 / n;
        double root = Math.pow(Math.abs(x), inverse);
        if (root != 0 && Double.isFinite(root)) {
            // Makes up for the rounding of the inverse.
            root = Math.fma(root, Math.fma(-inverse, n, 1) / n * Math.log(Math.abs(x)), root);
        }
        return odd ? Math.copySign(root, x) : root;
    }
}
