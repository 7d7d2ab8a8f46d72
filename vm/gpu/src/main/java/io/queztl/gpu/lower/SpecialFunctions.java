package io.queztl.gpu.lower;

/** The error and gamma functions, within the 16 units in the last place that OpenCL allows. */
final class SpecialFunctions {
    private static final double ROOT_OF_PI = 1.772453850905516;
    private static final double ROOT_OF_TWO_PI = 2.5066282746310007;

    /** Where Stirling's series is exact enough. */
    private static final int LARGE = 10;

    /** The coefficients of that series: Bernoulli numbers B(2k), divided by 2k (2k - 1). */
    private static final double[] STIRLING = {
        1.0 / 12,
        -1.0 / 360,
        1.0 / 1260,
        -1.0 / 1680,
        1.0 / 1188,
        -691.0 / 360360,
        1.0 / 156,
        -3617.0 / 122400
    };

    private SpecialFunctions() {}

    static double erf(double x) {
        if (!(Math.abs(x) < 1.5)) {
            return Math.copySign(1 - erfc(Math.abs(x)), x);
        }
        double sum = 1;
        for (int n = 30; n > 0; n--) {
            sum = Math.fma(sum, 2 * x * x / (2 * n + 1), 1);
        }
        return x * (2 / ROOT_OF_PI * gauss(x) * sum);
    }

    static double erfc(double x) {
        if (x < 0.5) {
            return 1 - erf(x);
        }
        if (!(x < 28)) {
            return x > 0 ? 0 : x;
        }
        // Laplace's continued fraction.
        double tail = x;
        for (int n = 16 + (int) (240 / (x * x)); n > 0; n--) {
            tail = x + n / (2 * tail);
        }
        return gauss(x) / (tail * ROOT_OF_PI);
    }

    /** The exponential of minus the square, which must not be rounded first. */
    private static double gauss(double x) {
        double square = x * x;
        double rough = Math.exp(-square);
        return Math.fma(rough, -Math.fma(x, x, -square), rough);
    }

    static double gamma(double x) {
        if (x == 0) {
            return 1 / x;
        }
        if (x < 0 && x == Math.rint(x) || Double.isNaN(x)) {
            return Double.NaN;
        }
        if (x > 172) {
            return Double.POSITIVE_INFINITY;
        }
        if (x < -190) {
            return 0 * HostMath.sinPi(x);
        }
        if (x < -LARGE) {
            double half = halfPower(-x);
            return Math.PI / (-x * HostMath.sinPi(x)) / (half * stirlingFactor(-x)) / half;
        }
        // Steps up to a large argument. The roundings are summed up, relative to the result.
        double product = 1;
        double error = 0;
        for (int step = 0; ; step++) {
            double next = x + step;
            double lost = x - (next - step);
            if (next >= LARGE) {
                double half = halfPower(next);
                double rough = half * stirlingFactor(next) * half / product;
                error += lost * (Math.log(next) - 0.5 / next);
                double result = Double.isFinite(rough) ? Math.fma(rough, error, rough) : rough;
                return x == Math.rint(x) && x < 16 ? Math.rint(result) : result;
            }
            double rounded = product * next;
            error -= lost / next + Math.fma(product, next, -rounded) / rounded;
            product = rounded;
        }
    }

    /** The root of x to the power of x - 1/2, which does not overflow before the gamma function. */
    private static double halfPower(double x) {
        return Math.pow(x, x / 2 - 0.25);
    }

    private static double stirlingFactor(double x) {
        double rough = ROOT_OF_TWO_PI * Math.exp(-x);
        return Math.fma(rough, Math.expm1(stirlingSeries(x)), rough);
    }

    private static double stirlingSeries(double x) {
        double sum = 0;
        for (int i = STIRLING.length - 1; i >= 0; i--) {
            sum = sum / (x * x) + STIRLING[i];
        }
        return sum / x;
    }

    /** OpenCL sets no limit to the error, which is relatively large near the zeros. */
    static double logGamma(double x) {
        if (Double.isInfinite(x) || x <= 0 && x == Math.rint(x)) {
            return Double.POSITIVE_INFINITY;
        }
        if (Math.abs(x) < 0x1p-60) {
            return -Math.log(Math.abs(x));
        }
        if (x < -LARGE) {
            return Math.log(Math.PI / Math.abs(x * HostMath.sinPi(x))) - logGamma(-x);
        }
        if (x > LARGE) {
            return (x - 0.5) * (Math.log(x) - 1)
                    + (Math.log(ROOT_OF_TWO_PI) - 0.5 + stirlingSeries(x));
        }
        return Math.log(Math.abs(gamma(x)));
    }
}
