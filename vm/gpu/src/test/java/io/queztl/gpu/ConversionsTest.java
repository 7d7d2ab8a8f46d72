package io.queztl.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.testkit.random.Seeds;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Conversions in each rounding mode against {@link BigDecimal}. */
class ConversionsTest {
    /** In the order of SPIR-V's numbers. */
    private static final List<RoundingMode> MODES =
            List.of(
                    RoundingMode.HALF_EVEN,
                    RoundingMode.DOWN,
                    RoundingMode.CEILING,
                    RoundingMode.FLOOR);

    private static final int SATURATED = 28;
    private static final int ROUNDING = 39;

    private final Random random = new Random(Seeds.seed("ConversionsTest"));

    private record Variant(int integerBits, boolean signed, int floatBits, int mode) {}

    private static void withEachVariant(BiConsumer<TestDevice, Variant> test) {
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            for (int i = 0; i < 4 * 2 * 2 * 4; i++) {
                test.accept(
                        device, new Variant(8 << i % 4, i / 4 % 2 == 0, 32 << i / 8 % 2, i / 16));
            }
        }
    }

    private static long[] convert(
            TestDevice device,
            Function<ModuleWriter, int[]> types,
            Opcode opcode,
            int mode,
            long[] values) {
        return device.map(
                types,
                (out, in) -> {
                    int result = out.op(opcode, types.apply(out)[0], in);
                    out.decorate(result, ROUNDING, mode);
                    out.decorate(result, SATURATED);
                    return result;
                },
                Arrays.stream(values).mapToObj(value -> new long[] {value}).toArray(long[][]::new));
    }

    private static double number(int bits, long value) {
        return bits == 16
                ? Float.float16ToFloat((short) value)
                : Evaluator.number(bits == 64, value);
    }

    /** Rounds to the precision of half, float or double; the exponent must be in range. */
    private static double rounded(BigDecimal exact, int bits, int mode) {
        int digits = bits == 16 ? 10 : bits == 32 ? 23 : 52;
        int exponent = Math.getExponent(exact.doubleValue());
        exponent -= exact.abs().compareTo(new BigDecimal(Math.scalb(1.0, exponent))) < 0 ? 1 : 0;
        BigDecimal unit = new BigDecimal(Math.scalb(1.0, Math.max(exponent, -14) - digits));
        return exact.divide(unit, 0, MODES.get(mode)).multiply(unit).doubleValue();
    }

    @Test
    void floatsToIntegers_roundAndSaturate() {
        withEachVariant((device, variant) -> {
            int bits = variant.integerBits;
            long[] values = new long[64];
            Arrays.setAll(
                    values,
                    i ->
                            Evaluator.bits(
                                    variant.floatBits == 64,
                                    i == 0
                                            ? Double.NaN
                                            : Math.scalb(
                                                            (double) random.nextInt(-20, 21),
                                                            random.nextInt(-3, bits))
                                                    + random.nextInt(-2, 3) / 2.0));
            Opcode opcode = variant.signed ? Opcode.CONVERT_F_TO_S : Opcode.CONVERT_F_TO_U;
            long[] results =
                    convert(
                            device,
                            out -> new int[] {out.integer(bits), out.floating(variant.floatBits)},
                            opcode,
                            variant.mode,
                            values);
            BigInteger end = BigInteger.ONE.shiftLeft(variant.signed ? bits - 1 : bits);
            for (int i = 0; i < values.length; i++) {
                double x = i == 0 ? 0 : number(variant.floatBits, values[i]);
                BigInteger whole =
                        new BigDecimal(x).setScale(0, MODES.get(variant.mode)).toBigInteger();
                whole =
                        whole.min(end.subtract(BigInteger.ONE))
                                .max(variant.signed ? end.negate() : BigInteger.ZERO);
                assertThat(results[i])
                        .as("%s of %s", variant, x)
                        .isEqualTo(whole.longValue() & -1L >>> 64 - bits);
            }
        });
    }

    @Test
    void integersToFloats_round() {
        withEachVariant((device, variant) -> {
            int unused = 64 - variant.integerBits;
            long[] values = new long[64];
            Arrays.setAll(
                    values, _ -> random.nextLong() >> random.nextInt(40) << random.nextInt(40));
            Opcode opcode = variant.signed ? Opcode.CONVERT_S_TO_F : Opcode.CONVERT_U_TO_F;
            long[] results =
                    convert(
                            device,
                            out ->
                                    new int[] {
                                        out.floating(variant.floatBits),
                                        out.integer(variant.integerBits)
                                    },
                            opcode,
                            variant.mode,
                            values);
            for (int i = 0; i < values.length; i++) {
                long top = values[i] << unused;
                BigDecimal exact =
                        new BigDecimal(
                                variant.signed
                                        ? Long.toString(top >> unused)
                                        : Long.toUnsignedString(top >>> unused));
                assertThat(number(variant.floatBits, results[i]))
                        .as("%s of %s", variant, exact)
                        .isEqualTo(rounded(exact, variant.floatBits, variant.mode));
            }
        });
    }

    @Test
    void doublesToFloatsAndHalves_round() {
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            for (int i = 0; i < 8; i++) {
                int bits = 16 << i % 2;
                double[] numbers = new double[256];
                Arrays.setAll(
                        numbers,
                        _ ->
                                Math.scalb(
                                        (double) (random.nextInt() >> random.nextInt(24) | 1),
                                        random.nextInt(-16, bits - 32 + 1)));
                Arrays.setAll(
                        numbers,
                        n ->
                                bits == 16 && n % 2 == 0
                                        ? numbers[n] / 4096
                                        : Math.copySign(1, numbers[n]) + numbers[n] / 2);
                long[] values =
                        Arrays.stream(numbers).mapToLong(Double::doubleToLongBits).toArray();
                long[] results =
                        convert(
                                device,
                                out -> new int[] {out.floating(bits), out.floating(64)},
                                Opcode.F_CONVERT,
                                i / 2,
                                values);
                for (int n = 0; n < values.length; n++) {
                    assertThat(number(bits, results[n]) + 0.0)
                            .as("%s to %d bits in mode %d", numbers[n], bits, i / 2)
                            .isEqualTo(rounded(new BigDecimal(numbers[n]), bits, i / 2));
                }
            }
        }
    }
}
