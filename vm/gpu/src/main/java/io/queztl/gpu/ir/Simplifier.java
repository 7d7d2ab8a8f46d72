package io.queztl.gpu.ir;

import org.jspecify.annotations.Nullable;

/** Algebraic identities, applied while a graph is built. Constants are second operands. */
final class Simplifier {
    private final Builder code;

    Simplifier(Builder code) {
        this.code = code;
    }

    /** Returns a simpler node with the same value, or null. */
    @Nullable Node simplify(Op op, Node[] operands) {
        Node a = operands[0];
        return switch (op) {
            case SELECT -> select(a, operands[1], operands[2]);
            case LOW, HIGH -> a.op == Op.PACK ? a.operands[op == Op.LOW ? 0 : 1] : null;
            case PACK -> {
                Node b = operands[1];
                boolean whole = a.op == Op.LOW && b.op == Op.HIGH && a.operands[0] == b.operands[0];
                yield whole ? a.operands[0] : null;
            }
            default -> {
                if (operands.length != 2 || a.wide) {
                    yield null;
                }
                Node b = operands[1];
                yield b.isConstant() ? withConstant(op, a, b.value()) : binary(op, a, b);
            }
        };
    }

    private @Nullable Node select(Node condition, Node yes, Node no) {
        if (condition.isConstant() || yes == no) {
            return condition.is(0) ? no : yes;
        }
        if (condition.op == Op.XOR && condition.operands[1].is(-1)) {
            return code.select(condition.operands[0], no, yes);
        }
        if (no.is(0)) {
            return code.and(condition, yes);
        }
        return yes.is(-1) ? code.or(condition, no) : null;
    }

    private @Nullable Node binary(Op op, Node a, Node b) {
        if (a == b) {
            return switch (op) {
                case SUB, XOR, LESS, UNSIGNED_LESS -> code.word(0);
                case EQUAL -> code.word(-1);
                case AND, OR, MIN, MAX, UNSIGNED_MIN, UNSIGNED_MAX -> a;
                default -> null;
            };
        }
        return switch (op) {
            case SHL, SHR, SAR, ROTATE -> a.is(0) ? a : null;
            case OR, XOR, ADD -> a.op == Op.SHL ? rotation(a, b) : rotation(b, a);
            default -> null;
        };
    }

    private @Nullable Node rotation(Node left, Node right) {
        boolean matches =
                left.isWithConstant(Op.SHL)
                        && right.isWithConstant(Op.SHR)
                        && left.operands[0] == right.operands[0]
                        && left.operands[1].value() + right.operands[1].value() == 32;
        return matches ? code.op(Op.ROTATE, left.operands) : null;
    }

    private @Nullable Node withConstant(Op op, Node a, int c) {
        boolean chained = a.isWithConstant(op);
        Node inner = chained ? a.operands[0] : a;
        int before = chained ? a.operands[1].value() : 0;
        return switch (op) {
            case ADD -> c == 0 ? a : chained ? code.op(op, inner, before + c) : null;
            case XOR -> c == 0 ? a : chained ? code.op(op, inner, before ^ c) : null;
            case SUB -> code.op(Op.ADD, a, -c);
            case MUL -> {
                if (Integer.bitCount(c) == 1) {
                    yield code.op(Op.SHL, a, Integer.numberOfTrailingZeros(c));
                }
                yield c == 0 ? code.word(0) : null;
            }
            case MUL_HIGH -> {
                if (c == 0 || c == 1) {
                    yield code.word(0);
                }
                int bit = Integer.numberOfTrailingZeros(c);
                yield c == 1 << bit ? code.op(Op.SHR, a, 32 - bit) : null;
            }
            case AND -> {
                if ((a.possible & c) == 0) {
                    yield code.word(0);
                }
                yield (a.possible & ~c) == 0 ? a : chained ? code.op(op, inner, before & c) : null;
            }
            case OR -> {
                if ((a.possible & ~c) == 0) {
                    yield code.word(c);
                }
                // A sum keeps consecutive addresses recognizable.
                yield (a.possible & c) == 0 ? code.op(Op.ADD, a, c) : null;
            }
            case SHL, SHR, SAR, ROTATE -> shift(op, a, c);
            case EQUAL -> equal(a, c);
            case UNSIGNED_LESS -> {
                if (c == 0) {
                    yield code.word(0);
                }
                yield Integer.compareUnsigned(a.possible, c) < 0 ? code.word(-1) : null;
            }
            case LESS -> a.possible >= 0 && c <= 0 ? code.word(0) : null;
            default -> null;
        };
    }

    private @Nullable Node shift(Op op, Node a, int count) {
        if ((count & 31) != count) {
            return code.op(op, a, count & 31);
        }
        if (count == 0 || op == Op.SAR && a.condition) {
            return a;
        }
        if (op == Op.SAR && a.possible >= 0) {
            return code.op(Op.SHR, a, count);
        }
        if (op == Op.SHR && a.possible >>> count == 0) {
            return code.word(0);
        }
        if (a.isWithConstant(op) && a.operands[1].value() + count < 32) {
            return code.op(op, a.operands[0], a.operands[1].value() + count);
        }
        return null;
    }

    private @Nullable Node equal(Node a, int c) {
        if ((c & ~a.possible) != 0) {
            return code.word(0);
        }
        if (a.condition && (c == 0 || c == -1)) {
            return c == 0 ? code.not(a) : a;
        }
        if (a.isWithConstant(Op.AND) && a.operands[0].condition) {
            Node condition = a.operands[0];
            return c == 0 ? code.not(condition) : a.operands[1].is(c) ? condition : code.word(0);
        }
        return null;
    }

    /** Records what is known about the bits of a new word. */
    static void describe(Node node) {
        Node[] in = node.operands;
        switch (node.op) {
            case EQUAL, LESS, UNSIGNED_LESS, COMPARE -> node.condition = true;
            case AND, OR, XOR -> {
                node.condition = in[0].condition && in[1].condition;
                node.possible =
                        node.op == Op.AND
                                ? in[0].possible & in[1].possible
                                : in[0].possible | in[1].possible;
            }
            case SELECT -> {
                node.condition = in[1].condition && in[2].condition;
                node.possible = in[1].possible | in[2].possible;
            }
            case SHL -> node.possible = in[1].isConstant() ? in[0].possible << in[1].value() : -1;
            case SHR -> node.possible = in[1].isConstant() ? in[0].possible >>> in[1].value() : -1;
            case ADD -> {
                long most =
                        Integer.toUnsignedLong(in[0].possible)
                                + Integer.toUnsignedLong(in[1].possible);
                int low = -Integer.lowestOneBit(in[0].possible | in[1].possible);
                node.possible = (int) (Long.highestOneBit(most) * 2 - 1) & low;
            }
            case MUL ->
                    node.possible =
                            -Integer.lowestOneBit(in[0].possible)
                                    * Integer.lowestOneBit(in[1].possible);
            case LOCAL_ID -> node.possible = 0xff;
            case LOAD -> node.possible = -1 >>> 32 - 8 * node.bytes;
            default -> {}
        }
    }
}
