package io.queztl.gpu.ir;

/**
 * The operations of the intermediate form, for one work-item. A value is a 32-bit word or, if its
 * node is wide, a double. A condition is a word of all ones or all zeros. No operation traps.
 * {@link Evaluator} defines the results.
 */
public enum Op {
    /** The bits in the immediate. */
    CONSTANT,
    /** The word of the launch that the immediate names; see {@link Inputs}. */
    INPUT,
    /** The work-item's place in its group, in the dimension that the immediate names. */
    LOCAL_ID,
    GROUP_ID,
    /** For the compiler: the work-item's place in its row. */
    LANE,
    /** For the compiler: the number of the first work-item of the row whose coroutine runs. */
    ROW,
    /** The address of the private variable that the immediate names. */
    OBJECT,
    /** One operand for each predecessor of its block. */
    PHI,
    /** The operand as each work-item last computed it, for uses behind a loop. */
    KEEP,

    ADD,
    SUB,
    MUL,
    /** The high word of the unsigned product. */
    MUL_HIGH,
    AND,
    OR,
    XOR,
    /** Shifts and rotations use the low five bits of the count. */
    SHL,
    SHR,
    SAR,
    ROTATE,
    MIN,
    MAX,
    UNSIGNED_MIN,
    UNSIGNED_MAX,
    EQUAL,
    LESS,
    UNSIGNED_LESS,
    /** A condition, the value if it holds, and the value if not. */
    SELECT,
    /** The bitwise function of three operands whose truth table is the immediate. */
    TERNARY,

    FADD,
    FSUB,
    FMUL,
    FDIV,
    /** The first operand if it is less than the second, else the second. */
    FMIN,
    FMAX,
    FMA,
    SQRT,
    /** Rounds to an integer; the immediate is a {@link Rounding}'s ordinal. */
    ROUND,
    /** The immediate is a {@link Comparison}'s ordinal. */
    COMPARE,
    INT_TO_FLOAT,
    INT_TO_DOUBLE,
    /** Truncates; the result is the least integer if the operand is out of range. */
    TO_INT,
    FLOAT_TO_DOUBLE,
    DOUBLE_TO_FLOAT,
    /** The double whose bits are a low and a high word. */
    PACK,
    LOW,
    HIGH,

    /** Reads at the sum of an offset, a base and the immediate; extends with zeros. */
    LOAD,
    /** Writes the third operand where {@link #LOAD} would read. */
    STORE,
    BARRIER,
    /** Sets the argument of the next {@link #CALL} that the immediate names. */
    PUT,
    /** Calls the graph's {@link HostCall} that the immediate names. */
    CALL,
    /** The result of the last {@link #CALL} that the immediate names. */
    GET;

    /** Whether {@link Evaluator} can compute it from its operands. */
    public boolean arithmetic() {
        return ordinal() >= ADD.ordinal() && ordinal() <= HIGH.ordinal();
    }

    /** Whether it may be moved, shared or dropped freely. */
    public boolean pure() {
        return ordinal() <= OBJECT.ordinal() || arithmetic();
    }

    /** Whether it must run even if nothing uses its value. */
    public boolean hasEffect() {
        return ordinal() >= STORE.ordinal() && this != GET;
    }

    /** Whether its two operands can change places. */
    public boolean commutative() {
        return switch (this) {
            case ADD, MUL, MUL_HIGH, AND, OR, XOR, MIN, MAX, UNSIGNED_MIN, UNSIGNED_MAX -> true;
            case EQUAL, FADD, FMUL -> true;
            default -> false;
        };
    }
}
