package io.queztl.gpu.compile;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A register before allocation. Unlike a node, it may be assigned more than once. */
final class Virtual {
    final boolean vector;

    /** Whether it is never assigned, since its home holds its value from the start. */
    final boolean fixed;

    /** Where it is while no register holds it. */
    @Nullable Operand home;

    /** The register that holds it, or -1. */
    int register = -1;

    /** The positions of the steps that read it, and of those that assign it, in order. */
    final Positions uses = new Positions();

    final Positions definitions = new Positions();

    /** Its index in the sets of {@link Liveness}, or -1 if it lives within one block. */
    int shared = -1;

    /** For one pass at a time. */
    boolean marked;

    Virtual(boolean vector) {
        this.vector = vector;
        fixed = false;
    }

    Virtual(boolean vector, Operand home) {
        this.vector = vector;
        this.home = home;
        fixed = true;
    }

    /** An ascending list of numbers. */
    static final class Positions {
        private static final int[] EMPTY = {};

        private int[] values = EMPTY;
        private int size;

        void add(int position) {
            if (size == values.length) {
                values = Arrays.copyOf(values, 2 * size + 2);
            }
            values[size++] = position;
        }

        int size() {
            return size;
        }

        /** The first that is not less than a position, or the greatest integer. */
        int from(int position) {
            int found = Arrays.binarySearch(values, 0, size, position);
            int index = found < 0 ? ~found : found;
            return index < size ? values[index] : Integer.MAX_VALUE;
        }
    }
}
