package io.queztl.gpu.ir;

import org.jspecify.annotations.Nullable;

/** An operation and its value, in static single assignment form. Constants are in no block. */
public final class Node {
    /** An index for tables, below {@link Graph#nodeCount}. */
    public final int id;

    public final boolean wide;
    public Op op;
    public Node[] operands;
    public long immediate;

    /** The memory and the size of a load or store. */
    public Space space = Space.GLOBAL;

    public int bytes;

    /** The bits of a word that can be set. */
    int possible = -1;

    /** Whether the word is known to be all ones or all zeros. */
    boolean condition;

    /** The only value of a phi that has turned out to be needless. */
    @Nullable Node replacement;

    Node(int id, Op op, boolean wide, long immediate, Node[] operands) {
        this.id = id;
        this.op = op;
        this.wide = wide;
        this.immediate = immediate;
        this.operands = operands;
    }

    public boolean isConstant() {
        return op == Op.CONSTANT;
    }

    /** Whether it is that constant word. */
    public boolean is(int value) {
        return op == Op.CONSTANT && !wide && (int) immediate == value;
    }

    /** Whether it is that operation on words, with a constant as its second operand. */
    public boolean isWithConstant(Op operation) {
        return op == operation && !wide && operands[1].isConstant();
    }

    /** The immediate as a word. */
    public int value() {
        return (int) immediate;
    }

    @Override
    public int hashCode() {
        return id;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return this == other;
    }
}
