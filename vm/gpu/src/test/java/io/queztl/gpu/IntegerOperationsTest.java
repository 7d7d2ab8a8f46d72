package io.queztl.gpu;

import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.testkit.random.Seeds;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Integers of each width against {@link BigInteger}, since both engines share their translation.
 */
class IntegerOperationsTest {
    private static final BigInteger ONE = BigInteger.ONE;

    private final Random random = new Random(Seeds.seed("IntegerOperationsTest"));
    private final List<Case> cases = new ArrayList<>();
    private int bits;

    private interface Meaning {
        BigInteger apply(BigInteger a, BigInteger b, BigInteger c);
    }

    private record Case(Enum<?> operation, int arity, boolean signed, Meaning meaning) {}

    private void add(Enum<?> operation, int arity, Meaning meaning) {
        cases.add(
                new Case(operation, arity, operation.name().matches("S_.*|.*ARITHMETIC"), meaning));
    }

    private void addBoth(String name, int arity, Function<Boolean, Meaning> meaning) {
        add(BuiltIn.valueOf("S_" + name), arity, meaning.apply(true));
        add(BuiltIn.valueOf("U_" + name), arity, meaning.apply(false));
    }

    private BigInteger saturate(BigInteger x, boolean signed) {
        BigInteger end = ONE.shiftLeft(signed ? bits - 1 : bits);
        return x.min(end.subtract(ONE)).max(signed ? end.negate() : BigInteger.ZERO);
    }

    private int count(BigInteger b) {
        return b.intValue() & bits - 1;
    }

    @Test
    void operations_matchExactArithmetic() {
        add(Opcode.I_ADD, 2, (a, b, _) -> a.add(b));
        add(Opcode.I_SUB, 2, (a, b, _) -> a.subtract(b));
        add(Opcode.I_MUL, 2, (a, b, _) -> a.multiply(b));
        add(Opcode.U_DIV, 2, (a, b, _) -> a.divide(b));
        add(Opcode.S_DIV, 2, (a, b, _) -> a.divide(b));
        add(Opcode.U_MOD, 2, (a, b, _) -> a.remainder(b));
        add(Opcode.S_REM, 2, (a, b, _) -> a.remainder(b));
        add(Opcode.SHIFT_LEFT_LOGICAL, 2, (a, b, _) -> a.shiftLeft(count(b)));
        add(Opcode.SHIFT_RIGHT_LOGICAL, 2, (a, b, _) -> a.shiftRight(count(b)));
        add(Opcode.SHIFT_RIGHT_ARITHMETIC, 2, (a, b, _) -> a.shiftRight(count(b)));
        add(
                Opcode.BIT_REVERSE,
                1,
                (a, _, _) -> BigInteger.valueOf(Long.reverse(a.longValue()) >>> 64 - bits));
        add(
                BuiltIn.ROTATE,
                2,
                (a, b, _) -> a.shiftLeft(count(b)).or(a.shiftRight(bits - count(b))));
        add(BuiltIn.CLZ, 1, (a, _, _) -> BigInteger.valueOf(bits - a.bitLength()));
        add(BuiltIn.CTZ, 1, (a, _, _) -> BigInteger.valueOf(a.setBit(bits).getLowestSetBit()));
        add(BuiltIn.POPCOUNT, 1, (a, _, _) -> BigInteger.valueOf(a.bitCount()));
        addBoth("ABS", 1, _ -> (a, _, _) -> a.abs());
        addBoth("ABS_DIFF", 2, _ -> (a, b, _) -> a.subtract(b).abs());
        addBoth("ADD_SAT", 2, signed -> (a, b, _) -> saturate(a.add(b), signed));
        addBoth("SUB_SAT", 2, signed -> (a, b, _) -> saturate(a.subtract(b), signed));
        addBoth("HADD", 2, _ -> (a, b, _) -> a.add(b).shiftRight(1));
        addBoth("RHADD", 2, _ -> (a, b, _) -> a.add(b).add(ONE).shiftRight(1));
        addBoth("CLAMP", 3, _ -> (a, b, c) -> a.max(b).min(c));
        addBoth("MAD_HI", 3, _ -> (a, b, c) -> a.multiply(b).shiftRight(bits).add(c));
        addBoth("MAD_SAT", 3, signed -> (a, b, c) -> saturate(a.multiply(b).add(c), signed));
        TestDevice.withEachEngine(device -> {
            for (int width : List.of(8, 16, 32, 64)) {
                bits = width;
                for (Case each : cases) {
                    check(device, each, false);
                    if (each.operation instanceof Opcode && each.arity == 2) {
                        check(device, each, true);
                    }
                }
            }
        });
    }

    private long number() {
        long edge = (1L << random.nextInt(bits + 1)) + random.nextInt(-1, 2);
        long value = random.nextBoolean() ? edge : random.nextLong() >>> random.nextInt(64);
        return (random.nextBoolean() ? value : -value) & -1L >>> 64 - bits;
    }

    private BigInteger exact(long value, boolean signed) {
        BigInteger unsigned = new BigInteger(Long.toUnsignedString(value));
        return signed && unsigned.testBit(bits - 1)
                ? unsigned.subtract(ONE.shiftLeft(bits))
                : unsigned;
    }

    /** A constant second operand takes other ways through the translation. */
    private void check(TestDevice device, Case test, boolean constant) {
        String name = test.operation.name();
        long[][] rows = new long[64][];
        for (int i = 0; i < rows.length; i++) {
            long second = constant && i > 0 ? rows[0][1] : number();
            second = name.startsWith("SHIFT") ? second & bits - 1 : second;
            rows[i] =
                    new long[] {
                        number(),
                        second == 0 && name.matches(".*(DIV|MOD|REM)") ? 1 : second,
                        number()
                    };
        }
        long[] results =
                device.map(
                        out ->
                                IntStream.rangeClosed(0, test.arity)
                                        .map(_ -> out.integer(bits))
                                        .toArray(),
                        (out, in) -> {
                            int type = out.integer(bits);
                            int[] operands =
                                    constant
                                            ? new int[] {
                                                in[0], out.constant(type, bits, rows[0][1])
                                            }
                                            : in;
                            return test.operation instanceof Opcode opcode
                                    ? out.op(opcode, type, operands)
                                    : out.call((BuiltIn) test.operation, type, operands);
                        },
                        rows);
        for (int i = 0; i < rows.length; i++) {
            long[] row = rows[i];
            BigInteger expected =
                    test.meaning.apply(
                            exact(row[0], test.signed),
                            exact(row[1], test.signed),
                            exact(row[2], test.signed));
            if (results[i] != (expected.longValue() & -1L >>> 64 - bits)) {
                throw new AssertionError(
                        "%s of %d bits, of %s: %d instead of %s"
                                .formatted(name, bits, Arrays.toString(row), results[i], expected));
            }
        }
    }
}
