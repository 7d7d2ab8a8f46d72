package io.queztl.gpu.compile;

/** An operand of an x86 instruction. */
sealed interface Operand {
    /** A general, vector or mask register, as the instruction implies. */
    record Register(int number) implements Operand {}

    /**
     * An address.
     *
     * @param index a general register, or a vector register for a gather; -1 for none
     * @param scale the logarithm of the index's factor
     */
    record Address(int base, int index, int scale, int displacement) implements Operand {
        Address(int base, int displacement) {
            this(base, -1, 0, displacement);
        }
    }

    /** A vector among the constants that follow the code. */
    record Pooled(int index) implements Operand {}

    /** A constant for a scalar instruction. */
    record Immediate(int value) implements Operand {}
}
