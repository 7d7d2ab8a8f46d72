package io.queztl.gpu.lower;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Comparison;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import java.util.List;

/** Short forms for floats and doubles. The operands of an operation are equally wide. */
record Floats(Builder code) {
    /** A constant as wide as a node. */
    Node like(Node x, double value) {
        return code.number(x.wide, value);
    }

    Node add(Node x, Node y) {
        return code.op(Op.FADD, x, y);
    }

    Node sub(Node x, Node y) {
        return code.op(Op.FSUB, x, y);
    }

    Node mul(Node x, Node y) {
        return code.op(Op.FMUL, x, y);
    }

    Node mul(Node x, double y) {
        return mul(x, like(x, y));
    }

    Node div(Node x, Node y) {
        return code.op(Op.FDIV, x, y);
    }

    Node fma(Node x, Node y, Node z) {
        return code.op(Op.FMA, x, y, z);
    }

    Node less(Node x, Node y) {
        return code.compare(Comparison.LESS, x, y);
    }

    Node less(Node x, double y) {
        return less(x, like(x, y));
    }

    Node equal(Node x, double y) {
        return code.compare(Comparison.EQUAL, x, like(x, y));
    }

    Node isNan(Node x) {
        return code.compare(Comparison.UNORDERED, x, x);
    }

    Node isInfinite(Node x) {
        return equal(abs(x), Double.POSITIVE_INFINITY);
    }

    Node isFinite(Node x) {
        return less(abs(x), Double.POSITIVE_INFINITY);
    }

    Node negate(Node x) {
        return code.op(Op.XOR, x, like(x, -0.0));
    }

    Node abs(Node x) {
        return code.and(
                x, code.graph().constant(x.wide, x.wide ? Long.MAX_VALUE : Integer.MAX_VALUE));
    }

    Node copySign(Node x, Node sign) {
        return code.or(abs(x), code.and(sign, like(x, -0.0)));
    }

    /** The lesser operand; a NaN counts only if both are. */
    Node min(Node x, Node y) {
        return code.select(isNan(y), x, code.op(Op.FMIN, x, y));
    }

    Node max(Node x, Node y) {
        return code.select(isNan(y), x, code.op(Op.FMAX, x, y));
    }

    /** Evaluates a polynomial whose coefficients start with the constant one. */
    Node polynomial(Node x, double... coefficients) {
        Node sum = like(x, coefficients[coefficients.length - 1]);
        for (int i = coefficients.length - 2; i >= 0; i--) {
            sum = fma(sum, x, like(x, coefficients[i]));
        }
        return sum;
    }

    Node dot(List<Node> x, List<Node> y) {
        Node sum = mul(x.getFirst(), y.getFirst());
        for (int i = 1; i < x.size(); i++) {
            sum = fma(x.get(i), y.get(i), sum);
        }
        return sum;
    }
}
