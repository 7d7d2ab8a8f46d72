package io.queztl.gpu.lower;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;

/**
 * A scalar of SPIR-V in the intermediate form. An integer is extended with zeros to two words, so
 * that a high word which nothing needs costs nothing. A float, a double or a condition is the low
 * node. A private pointer is an offset and, as its high word, the address of its variable.
 */
record Scalar(Node low, Node high, int bits) {
    /** Whether the high word is part of the value. */
    boolean isPair() {
        return bits > 32 && !low.wide;
    }

    /** Whether a scalar type takes both words. */
    static boolean isPair(Type type) {
        return type.bits > 32 && type.kind != Kind.FLOAT;
    }

    static boolean isDouble(Type type) {
        return type.bits == 64 && type.kind == Kind.FLOAT;
    }

    static Scalar of(Builder code, Node node, int bits) {
        return new Scalar(node, code.word(0), bits);
    }

    static Scalar number(Builder code, Node node) {
        return of(code, node, node.wide ? 64 : 32);
    }

    /** The scalar of a type that has these bits. */
    static Scalar fromBits(Builder code, Type type, Node low, Node high) {
        return isDouble(type)
                ? of(code, code.op(Op.PACK, low, high), 64)
                : new Scalar(low, isPair(type) ? high : code.word(0), type.bits);
    }

    /** The same bits as an integer. */
    Scalar toBits(Builder code) {
        return low.wide ? new Scalar(code.op(Op.LOW, low), code.op(Op.HIGH, low), 64) : this;
    }
}
