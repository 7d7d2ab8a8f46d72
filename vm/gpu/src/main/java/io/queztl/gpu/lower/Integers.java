package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Rounding;

/** Integers of 1 to 64 bits, made of words. The operands of an operation are equally wide. */
record Integers(Builder code) {
    /** Cuts two words to a width. */
    Scalar make(Node low, Node high, int bits) {
        if (bits <= 32) {
            return Scalar.of(code, cut(low, bits), bits);
        }
        return new Scalar(low, cut(high, bits - 32), bits);
    }

    Scalar make(Node word, int bits) {
        return make(word, code.word(0), bits);
    }

    private Node cut(Node word, int bits) {
        return bits == 32 ? word : code.op(Op.AND, word, (1 << bits) - 1);
    }

    Scalar constant(long value, int bits) {
        long cut = value & -1L >>> 64 - bits;
        return new Scalar(code.word((int) cut), code.word((int) (cut >> 32)), bits);
    }

    Scalar least(int bits, boolean signed) {
        return constant(signed ? 1L << bits - 1 : 0, bits);
    }

    Scalar greatest(int bits, boolean signed) {
        return constant(signed ? (1L << bits - 1) - 1 : -1, bits);
    }

    /** Extends or truncates. */
    Scalar resize(Scalar a, int bits, boolean signed) {
        if (bits == a.bits()) {
            return a;
        }
        if (!signed || bits < a.bits()) {
            return make(a.low(), a.high(), bits);
        }
        if (a.isPair()) {
            return make(a.low(), extend(a.high(), a.bits() - 32), bits);
        }
        Node low = extend(a.low(), a.bits());
        return bits <= 32 ? make(low, bits) : make(low, code.op(Op.SAR, low, 31), bits);
    }

    /** Extends to whole words. */
    private Scalar whole(Scalar a, boolean signed) {
        return resize(a, a.isPair() ? 64 : 32, signed);
    }

    private Node extend(Node word, int bits) {
        return code.op(Op.SAR, code.op(Op.SHL, word, 32 - bits), 32 - bits);
    }

    Scalar logic(Op op, Scalar a, Scalar b) {
        Node high = a.isPair() ? code.op(op, a.high(), b.high()) : a.high();
        return new Scalar(code.op(op, a.low(), b.low()), high, a.bits());
    }

    Scalar not(Scalar a) {
        return logic(Op.XOR, a, constant(-1, a.bits()));
    }

    /** Chooses between scalars of any kind. */
    Scalar select(Node condition, Scalar yes, Scalar no) {
        Node high = yes.isPair() ? code.select(condition, yes.high(), no.high()) : yes.high();
        return new Scalar(code.select(condition, yes.low(), no.low()), high, yes.bits());
    }

    Scalar add(Scalar a, Scalar b) {
        Node low = code.add(a.low(), b.low());
        if (!a.isPair()) {
            return make(low, a.bits());
        }
        Node carry = code.op(Op.UNSIGNED_LESS, low, a.low());
        return make(low, code.sub(code.add(a.high(), b.high()), carry), a.bits());
    }

    Scalar sub(Scalar a, Scalar b) {
        Node low = code.sub(a.low(), b.low());
        if (!a.isPair()) {
            return make(low, a.bits());
        }
        Node borrow = code.op(Op.UNSIGNED_LESS, a.low(), b.low());
        return make(low, code.add(code.sub(a.high(), b.high()), borrow), a.bits());
    }

    Scalar negate(Scalar a) {
        return sub(constant(0, a.bits()), a);
    }

    Scalar mul(Scalar a, Scalar b) {
        Node low = code.op(Op.MUL, a.low(), b.low());
        if (!a.isPair()) {
            return make(low, a.bits());
        }
        Node cross =
                code.add(code.op(Op.MUL, a.low(), b.high()), code.op(Op.MUL, a.high(), b.low()));
        return make(low, code.add(code.op(Op.MUL_HIGH, a.low(), b.low()), cross), a.bits());
    }

    /** The upper half of the full product. */
    Scalar mulHigh(Scalar a, Scalar b, boolean signed) {
        int bits = a.bits();
        if (bits <= 32) {
            Scalar product = mul(resize(a, 2 * bits, signed), resize(b, 2 * bits, signed));
            return resize(shift(Op.SHR, product, bits), bits, false);
        }
        require(bits == 64, "an operand has a wrong width");
        Scalar middle = add(product(a.high(), b.low()), upper(product(a.low(), b.low())));
        Scalar other = add(product(a.low(), b.high()), make(middle.low(), 64));
        Scalar high = add(add(product(a.high(), b.high()), upper(middle)), upper(other));
        if (signed) {
            high = sub(high, logic(Op.AND, shift(Op.SAR, a, 63), b));
            high = sub(high, logic(Op.AND, shift(Op.SAR, b, 63), a));
        }
        return high;
    }

    private Scalar product(Node a, Node b) {
        return new Scalar(code.op(Op.MUL, a, b), code.op(Op.MUL_HIGH, a, b), 64);
    }

    private Scalar upper(Scalar a) {
        return make(a.high(), 64);
    }

    Scalar shift(Op op, Scalar a, int count) {
        return shift(op, a, code.word(count));
    }

    /** Uses the low five bits of the count, or six for a pair. */
    Scalar shift(Op op, Scalar a, Node count) {
        Scalar x = whole(a, op == Op.SAR);
        if (!a.isPair()) {
            return make(code.op(op, x.low(), count), a.bits());
        }
        Node small = code.op(Op.EQUAL, code.op(Op.AND, count, 32), 0);
        boolean left = op == Op.SHL;
        Op across = left ? Op.SHR : Op.SHL;
        Node giver = left ? x.low() : x.high();
        Node given = code.op(op, giver, count);
        Node crossing = code.op(across, code.op(across, giver, 1), code.not(count));
        Node taken = left ? code.op(op, x.high(), count) : code.op(Op.SHR, x.low(), count);
        Node fill = op == Op.SAR ? code.op(op, giver, 31) : code.word(0);
        Node source = code.select(small, given, fill);
        Node target = code.select(small, code.or(taken, crossing), given);
        return left ? make(source, target, a.bits()) : make(target, source, a.bits());
    }

    Node equal(Scalar a, Scalar b) {
        Node low = code.op(Op.EQUAL, a.low(), b.low());
        return a.isPair() ? code.and(low, code.op(Op.EQUAL, a.high(), b.high())) : low;
    }

    Node isZero(Scalar a) {
        return equal(a, constant(0, a.bits()));
    }

    Node isNegative(Scalar a) {
        Scalar x = whole(a, true);
        return code.op(Op.LESS, a.isPair() ? x.high() : x.low(), 0);
    }

    Node less(Scalar a, Scalar b, boolean signed) {
        Scalar x = whole(a, signed);
        Scalar y = whole(b, signed);
        Op op = signed ? Op.LESS : Op.UNSIGNED_LESS;
        if (!a.isPair()) {
            return code.op(op, x.low(), y.low());
        }
        Node low = code.op(Op.UNSIGNED_LESS, x.low(), y.low());
        Node tie = code.op(Op.EQUAL, x.high(), y.high());
        return code.or(code.op(op, x.high(), y.high()), code.and(tie, low));
    }

    Scalar min(Scalar a, Scalar b, boolean signed) {
        return a.isPair()
                ? select(less(a, b, signed), a, b)
                : onWords(signed ? Op.MIN : Op.UNSIGNED_MIN, a, b, signed);
    }

    Scalar max(Scalar a, Scalar b, boolean signed) {
        return a.isPair()
                ? select(less(a, b, signed), b, a)
                : onWords(signed ? Op.MAX : Op.UNSIGNED_MAX, a, b, signed);
    }

    private Scalar onWords(Op op, Scalar a, Scalar b, boolean signed) {
        return make(code.op(op, whole(a, signed).low(), whole(b, signed).low()), a.bits());
    }

    Scalar abs(Scalar a) {
        return select(isNegative(a), negate(a), a);
    }

    /** Division by zero gives some value, and does not trap. */
    Scalar divide(Scalar a, Scalar b, boolean signed) {
        if (signed) {
            Scalar quotient = divide(abs(a), abs(b), false);
            Node differ = code.op(Op.XOR, isNegative(a), isNegative(b));
            return select(differ, negate(quotient), quotient);
        }
        if (!a.isPair()) {
            return make(divide(a.low(), b.low()), a.bits());
        }
        if (b.high().is(0) && b.low().isConstant() && Integer.bitCount(b.low().value()) == 1) {
            return shift(Op.SHR, a, Integer.numberOfTrailingZeros(b.low().value()));
        }
        Node[] words =
                code.choose(
                        code.op(Op.EQUAL, code.or(a.high(), b.high()), 0),
                        () -> new Node[] {divide(a.low(), b.low()), code.word(0)},
                        () -> code.call(2, Integers::divide, a.low(), a.high(), b.low(), b.high()));
        return make(words[0], words[1], a.bits());
    }

    private static void divide(int[] words, Environment environment) {
        long divisor = Words.get(words, 2);
        Words.set(words, 0, divisor == 0 ? 0 : Long.divideUnsigned(Words.get(words, 0), divisor));
    }

    /**
     * By a constant, as in Granlund and Montgomery, "Division by Invariant Integers", figure 4.1.
     */
    private Node divide(Node a, Node b) {
        if (!b.isConstant() || b.is(0)) {
            Node quotient = code.op(Op.FDIV, unsignedToDouble(a), unsignedToDouble(b));
            return doubleToUnsigned(quotient);
        }
        long divisor = b.immediate;
        int log = 64 - Long.numberOfLeadingZeros(divisor - 1);
        if (divisor == 1L << log) {
            return code.op(Op.SHR, a, log);
        }
        int factor = (int) (((1L << log) - divisor << 32) / divisor + 1);
        Node high = code.op(Op.MUL_HIGH, a, factor);
        return code.op(Op.SHR, code.add(high, code.op(Op.SHR, code.sub(a, high), 1)), log - 1);
    }

    Scalar remainder(Scalar a, Scalar b, boolean signed) {
        if (!signed
                && b.high().is(0)
                && b.low().isConstant()
                && Integer.bitCount(b.low().value()) == 1) {
            return logic(Op.AND, a, constant(b.low().immediate - 1, a.bits()));
        }
        return sub(a, mul(divide(a, b, signed), b));
    }

    Node unsignedToDouble(Node word) {
        Node shifted = code.op(Op.INT_TO_DOUBLE, code.op(Op.XOR, word, Integer.MIN_VALUE));
        return code.op(Op.FADD, shifted, code.number(true, 0x1p31));
    }

    /** Truncates a double from 0 to 2^32. */
    Node doubleToUnsigned(Node number) {
        Node whole = code.round(Rounding.TOWARD_ZERO, number);
        Node shifted = code.op(Op.FSUB, whole, code.number(true, 0x1p31));
        return code.op(Op.XOR, code.op(Op.TO_INT, shifted), Integer.MIN_VALUE);
    }

    Scalar countOnes(Scalar a) {
        Node low = countOnes(a.low());
        return make(a.isPair() ? code.add(low, countOnes(a.high())) : low, a.bits());
    }

    private Node countOnes(Node word) {
        Node twos = code.sub(word, field(word, 1, 0x5555_5555));
        Node fours = code.add(field(twos, 0, 0x3333_3333), field(twos, 2, 0x3333_3333));
        Node eights = field(code.add(fours, code.op(Op.SHR, fours, 4)), 0, 0x0f0f_0f0f);
        return code.op(Op.SHR, code.op(Op.MUL, eights, 0x0101_0101), 24);
    }

    private Node field(Node word, int shift, int mask) {
        return code.op(Op.AND, code.op(Op.SHR, word, shift), mask);
    }

    Scalar reverseBits(Scalar a) {
        Scalar x = whole(a, false);
        for (int step = 1; step < x.bits(); step *= 2) {
            Scalar mask = constant(Long.divideUnsigned(-1, (1L << step) + 1), x.bits());
            Scalar down = logic(Op.AND, shift(Op.SHR, x, step), mask);
            x = logic(Op.OR, down, shift(Op.SHL, logic(Op.AND, x, mask), step));
        }
        return resize(shift(Op.SHR, x, x.bits() - a.bits()), a.bits(), false);
    }
}
