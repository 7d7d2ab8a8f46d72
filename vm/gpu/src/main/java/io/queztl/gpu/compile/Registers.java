package io.queztl.gpu.compile;

import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What the processor's registers hold at one place in the code. The general ones come first, then
 * the vectors. A value that is needed and in no register is in its home.
 */
final class Registers {
    static final int VECTORS = 16;
    static final int COUNT = VECTORS + 32;

    /** All but rax, rcx, rsp and those of the {@link Context}. */
    private static final long GENERAL = 0b0001_1111_1100_1100;

    final @Nullable Virtual[] holders = new Virtual[COUNT];

    /** The registers whose values are not in their homes, as bits. */
    long dirty;

    static int vectorCount(Assembler code) {
        return code.evex ? 32 : 16;
    }

    /** The registers of a kind that can be allocated, as bits. */
    static long usable(Assembler code, boolean vector) {
        return vector ? (1L << vectorCount(code) - 2) - 1 << VECTORS : GENERAL;
    }

    /** The registers that hold something, as bits. */
    long occupied() {
        long bits = 0;
        for (int i = 0; i < COUNT; i++) {
            bits |= holders[i] == null ? 0 : 1L << i;
        }
        return bits;
    }

    /** The register that holds a value, or -1. */
    int find(Virtual virtual) {
        return Arrays.asList(holders).indexOf(virtual);
    }

    boolean isDirty(int register) {
        return (dirty >> register & 1) != 0;
    }

    /** A copy with only some of the values. */
    Registers filter(Predicate<Virtual> kept) {
        Registers copy = new Registers();
        for (int i = 0; i < COUNT; i++) {
            Virtual holder = holders[i];
            if (holder != null && kept.test(holder)) {
                copy.holders[i] = holder;
                copy.dirty |= dirty & 1L << i;
            }
        }
        return copy;
    }
}
