package io.queztl.gpu;

import static io.queztl.gpu.spirv.BuiltIn.*;

import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.testkit.random.Seeds;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Arrays;
import java.util.Random;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * The built-in functions against the limits of OpenCL 1.2, section 7.4, in units in the last place.
 */
class FloatAccuracyTest {
    private static final double[] SPECIAL = {
        0,
        -0.0,
        1,
        -1,
        0.5,
        2,
        Float.MIN_VALUE,
        Float.MIN_NORMAL,
        Float.MAX_VALUE,
        -Float.MAX_VALUE,
        Double.POSITIVE_INFINITY,
        Double.NEGATIVE_INFINITY,
        Double.NaN
    };
    private static final MathContext DIGITS = new MathContext(90);
    private static final BigDecimal ROOT_OF_PI =
            new BigDecimal(
                            "3.14159265358979323846264338327950288419716939937510582097494459230781640628620899862803482534")
                    .sqrt(DIGITS);

    private final Random random = new Random(Seeds.seed("FloatAccuracyTest"));
    private final int rounds = Seeds.all() ? 100 : 1;

    private static double[] apply(
            TestDevice device, BuiltIn function, boolean wide, double[] arguments) {
        int bits = wide ? 64 : 32;
        long[] results =
                device.map(
                        out -> new int[] {out.floating(bits), out.floating(bits)},
                        (out, in) -> out.call(function, out.floating(bits), in),
                        Arrays.stream(arguments)
                                .mapToObj(x -> new long[] {Evaluator.bits(wide, x)})
                                .toArray(long[][]::new));
        return Arrays.stream(results)
                .mapToDouble(result -> Evaluator.number(wide, result))
                .toArray();
    }

    private static void check(
            TestDevice device,
            BuiltIn function,
            boolean wide,
            double limit,
            double[] arguments,
            DoubleUnaryOperator exact) {
        double[] results = apply(device, function, wide, arguments);
        for (int i = 0; i < arguments.length; i++) {
            double expected = exact.applyAsDouble(arguments[i]);
            double rounded = wide ? expected : (float) expected;
            double unit = wide ? Math.ulp(expected) : Math.ulp((float) expected);
            boolean right =
                    Double.compare(rounded, results[i]) == 0
                            || expected != 0
                                    && Double.isFinite(unit)
                                    && Math.abs(results[i] - expected) <= limit * unit;
            if (!right) {
                throw new AssertionError(
                        "%s(%s) is %s instead of %s"
                                .formatted(function, arguments[i], results[i], expected));
            }
        }
    }

    /**
     * Special values, any bits, moderate numbers, and the neighbours of 1 and of multiples of pi /
     * 2.
     */
    private double[] floats() {
        double[] numbers = new double[4096];
        Arrays.setAll(
                numbers,
                i ->
                        switch (i % 4) {
                            case 0 -> Float.intBitsToFloat(random.nextInt());
                            case 1 ->
                                    (float)
                                            Math.scalb(
                                                    random.nextGaussian(), random.nextInt(-4, 9));
                            case 2 ->
                                    (float)
                                            (1
                                                    + Math.scalb(
                                                            random.nextGaussian(),
                                                            -random.nextInt(24)));
                            default -> (float) (random.nextInt(6000) * Math.PI / 2);
                        });
        System.arraycopy(SPECIAL, 0, numbers, 0, SPECIAL.length);
        return numbers;
    }

    @Test
    void functionsInVectorCode_matchStrictMath() {
        TestDevice.withEachEngine(device -> {
            for (int i = 0; i < rounds; i++) {
                double[] x = floats();
                check(device, EXP, false, 3, x, StrictMath::exp);
                check(device, EXP2, false, 3, x, n -> StrictMath.pow(2, n));
                check(device, EXP10, false, 3, x, n -> StrictMath.pow(10, n));
                check(device, LOG, false, 3, x, StrictMath::log);
                check(device, LOG2, false, 3, x, n -> StrictMath.log(n) / StrictMath.log(2));
                check(device, LOG10, false, 3, x, StrictMath::log10);
                check(device, SIN, false, 4, x, StrictMath::sin);
                check(device, COS, false, 4, x, StrictMath::cos);
                check(device, RSQRT, false, 2, x, n -> 1 / StrictMath.sqrt(n));
                check(
                        device,
                        ROUND,
                        false,
                        0,
                        x,
                        n -> Math.copySign(Math.floor(Math.abs(n) + 0.5), n));
            }
        });
    }

    private double[] doubles(double from, double to) {
        return random.doubles(Seeds.all() ? 1000 : 24, from, to).toArray();
    }

    @Test
    void hostFunctionsOfDoubles_matchExactArithmetic() {
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            check(device, ERF, true, 16, doubles(-3, 3), x -> erf(x).doubleValue());
            check(
                    device,
                    ERFC,
                    true,
                    16,
                    doubles(-1, 7),
                    x -> BigDecimal.ONE.subtract(erf(x)).doubleValue());
            check(device, ACOSH, true, 4, doubles(1, 3), x -> log(root(x, -1)));
            check(device, ASINH, true, 4, doubles(-2, 2), x -> log(root(x, 1)));
            check(
                    device,
                    ATANH,
                    true,
                    5,
                    doubles(-0.9, 0.9),
                    x ->
                            log(
                                            BigDecimal.ONE
                                                    .add(new BigDecimal(x))
                                                    .divide(
                                                            BigDecimal.ONE.subtract(
                                                                    new BigDecimal(x)),
                                                            DIGITS))
                                    / 2);
            check(
                    device,
                    LOG2,
                    true,
                    3,
                    doubles(0.3, 3),
                    x -> log(new BigDecimal(x)) / log(BigDecimal.TWO));
            double[] halves =
                    IntStream.range(-339, 343)
                            .filter(n -> n > 0 || n % 2 != 0)
                            .mapToDouble(n -> n / 2.0)
                            .toArray();
            check(device, TGAMMA, true, 16, halves, FloatAccuracyTest::gamma);
        }
    }

    private static BigDecimal root(double x, int sign) {
        BigDecimal exact = new BigDecimal(x);
        return exact.add(exact.pow(2).add(BigDecimal.valueOf(sign)).sqrt(DIGITS));
    }

    /** Corrects the logarithm of the nearest double. */
    private static double log(BigDecimal x) {
        double near = x.doubleValue();
        return StrictMath.log(near) + x.subtract(new BigDecimal(near)).doubleValue() / near;
    }

    /** Taylor's series. */
    private static BigDecimal erf(double x) {
        BigDecimal term = new BigDecimal(x);
        BigDecimal factor = term.pow(2).negate(DIGITS);
        BigDecimal sum = term;
        for (int n = 1; Math.abs(term.doubleValue()) > 1e-50; n++) {
            term = term.multiply(factor).divide(BigDecimal.valueOf(n), DIGITS);
            sum = sum.add(term.divide(BigDecimal.valueOf(2L * n + 1), DIGITS));
        }
        return sum.multiply(BigDecimal.TWO).divide(ROOT_OF_PI, DIGITS);
    }

    /** Of a multiple of one half, by the recurrence. */
    private static double gamma(double x) {
        boolean whole = x == Math.rint(x);
        BigDecimal product = BigDecimal.ONE;
        for (double n = whole ? 1 : 0.5; n < x; n++) {
            product = product.multiply(new BigDecimal(n));
        }
        for (double n = x; n < 0; n++) {
            product = product.multiply(new BigDecimal(n));
        }
        BigDecimal start = whole ? BigDecimal.ONE : ROOT_OF_PI;
        return (x > 0 ? start.multiply(product) : start.divide(product, DIGITS)).doubleValue();
    }
}
