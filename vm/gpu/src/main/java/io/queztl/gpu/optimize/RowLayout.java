package io.queztl.gpu.optimize;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Inputs;
import java.util.Arrays;

/**
 * How the work-items of a group are put into rows, each of which is one vector. A kernel is
 * compiled once for each layout that its launches need.
 *
 * @param flat whether the group has one dimension
 */
public record RowLayout(int lanes, Fill fill, boolean flat) {
    /** The inputs of compiled code behind those of the launch: the three ids of the first group. */
    public static final int FIRST_GROUP = Inputs.COUNT;

    /** The id behind the last group, in the first dimension. */
    public static final int END_GROUP = FIRST_GROUP + 3;

    /**
     * The distance from a group to the next one that runs; those between have their turns later.
     */
    public static final int GROUP_STEP = END_GROUP + 1;

    /** The number of lanes in all rows of a group. */
    static final int SLOTS = GROUP_STEP + 1;

    /** The number of lanes from one line of the group to the next. */
    static final int PITCH = SLOTS + 1;

    /** The inverses of the pitch and of the group's second size, in fixed point. */
    static final int INVERSES = PITCH + 1;

    static final int FRACTION_BITS = 20;

    /** The number of all inputs. */
    public static final int INPUTS = INVERSES + 2;

    /** The word of local memory that counts the rows that have finished a group; it starts as 0. */
    public static final int ARRIVALS = 0;

    /** How the lines of a group, along its first dimension, fill rows. */
    public enum Fill {
        /** Each line is some whole rows. */
        WHOLE,
        /** The last row of each line has idle lanes. */
        PADDED,
        /** Several short lines share a row. */
        PACKED
    }

    /** The best layout for a range. */
    public static RowLayout of(NdRange range, int lanes) {
        int line = range.local(0);
        boolean flat = line == range.groupItems();
        Fill fill =
                line % lanes == 0
                        ? Fill.WHOLE
                        : flat || 2 * line >= lanes ? Fill.PADDED : Fill.PACKED;
        return new RowLayout(lanes, fill, flat);
    }

    private int pitch(NdRange range) {
        return fill == Fill.PACKED ? range.local(0) : Math.ceilDiv(range.local(0), lanes) * lanes;
    }

    /** The number of rows in a group. */
    public int rows(NdRange range) {
        return Math.ceilDiv(pitch(range) * range.local(1) * range.local(2), lanes);
    }

    /** Adds this layout's inputs to those of a launch. */
    public int[] extend(int[] launch, NdRange range) {
        int[] inputs = Arrays.copyOf(launch, INPUTS);
        inputs[SLOTS] = rows(range) * lanes;
        inputs[PITCH] = pitch(range);
        inputs[INVERSES] = Math.ceilDiv(1 << FRACTION_BITS, pitch(range));
        inputs[INVERSES + 1] = Math.ceilDiv(1 << FRACTION_BITS, range.local(1));
        return inputs;
    }
}
