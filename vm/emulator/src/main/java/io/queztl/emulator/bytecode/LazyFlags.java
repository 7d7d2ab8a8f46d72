package io.queztl.emulator.bytecode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.ops.Shift;

/**
 * The arithmetic flags as plain regions leave them in the CPU: only their inputs are stored, since
 * the flags are rarely read. {@link Cpu#flagOp} selects the function; 0 means that the two words
 * ({@link Flags}) are valid, as they are wherever no region runs.
 *
 * <pre>
 * bits 3:0    size of the operation in bytes
 * bits 7:4    ADD … SAR, of flagFirst and flagSecond
 * bits 11:8   size of an INC or DEC behind it
 * bits 15:12  INC or DEC, whose result is flagCounted; it keeps CF
 * </pre>
 */
final class LazyFlags {
    static final int ADD = 1 << 4;
    static final int SUB = 2 << 4;

    /** AND, OR, XOR, TEST: {@code flagFirst} is the result. */
    static final int LOGIC = 3 << 4;

    /** Shifts by a constant, which is in {@code flagSecond}. */
    static final int SHL = 4 << 4;

    static final int SHR = 5 << 4;
    static final int SAR = 6 << 4;

    static final int INC = 1 << 12;
    static final int DEC = 2 << 12;

    /** What an INC or DEC leaves of {@link Cpu#flagOp}. */
    static final int BASE = 0xff;

    private LazyFlags() {}

    /** Makes the two words hold. */
    static void settle(Cpu c) {
        int op = c.flagOp;
        if (op != 0) {
            c.flagOp = 0;
            settle(c, op);
        }
    }

    private static void settle(Cpu c, int op) {
        long a = c.flagFirst;
        long b = c.flagSecond;
        int size = op & 15;
        switch (op & 0xf0) {
            case ADD -> Flags.add(c, a, b, a + b, size);
            case SUB -> Flags.sub(c, a, b, a - b, size);
            case LOGIC -> Flags.logic(c, a, size);
            case SHL -> {
                c.flagResult = Flags.signExtend(a << b, size);
                c.flagCarry = Shift.shlCarry(a, (int) b, a << b, size);
            }
            case SHR -> {
                c.flagResult = Flags.signExtend(a >>> b, size);
                c.flagCarry = Shift.shrCarry(a, (int) b, a >>> b, size);
            }
            case SAR -> {
                long result = Flags.signExtend(a, size) >> b;
                c.flagResult = Flags.signExtend(result, size);
                c.flagCarry = Shift.sarCarry(a, (int) b, result, size);
            }
            default -> {}
        }
        int counted = op >> 8 & 15;
        if (counted != 0) {
            long result = c.flagCounted;
            c.flagResult = result;
            c.flagCarry =
                    (op & INC) != 0
                            ? Flags.incCarry(c.flagCarry, result, counted)
                            : Flags.decCarry(c.flagCarry, result, counted);
        }
    }

    /** Half of a condition code (its bits 3:1). */
    static boolean condition(Cpu c, int pair) {
        settle(c);
        return Flags.condition(c.flagResult, c.flagCarry, pair);
    }

    /** Replaces CF, by 0 or 1, and leaves the other flags. */
    static void bit(Cpu c, long cf) {
        settle(c);
        c.flagCarry = Flags.withCf(c.flagCarry, cf);
    }
}
