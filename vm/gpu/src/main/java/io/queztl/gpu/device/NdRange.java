package io.queztl.gpu.device;

import static io.queztl.gpu.device.GpuException.require;

/** The work-items of a launch in one to three dimensions, and their division into work-groups. */
public final class NdRange {
    private final int dimensions;
    private final long[] offset = {0, 0, 0};
    private final long[] global = {1, 1, 1};
    private final int[] local = {1, 1, 1};

    /**
     * Takes one element for each dimension in each array.
     *
     * @throws GpuException if the sizes are out of range or do not divide
     */
    public NdRange(long[] offset, long[] global, long[] local) {
        dimensions = global.length;
        require(
                dimensions >= 1
                        && dimensions <= 3
                        && offset.length == dimensions
                        && local.length == dimensions,
                "a range must have one to three dimensions");
        double items = 1;
        for (int i = 0; i < dimensions; i++) {
            require(
                    global[i] > 0 && global[i] <= 0xffff_ffffL,
                    "a global size must be from 1 to 2^32 - 1");
            require(
                    offset[i] >= 0 && offset[i] <= (1L << 32) - global[i],
                    "a global offset and size must not add up to more than 2^32");
            require(
                    local[i] > 0 && local[i] <= Limits.GROUP_ITEMS && global[i] % local[i] == 0,
                    "a local size must be from 1 to 256, and divide the global size");
            this.offset[i] = offset[i];
            this.global[i] = global[i];
            this.local[i] = (int) local[i];
            items *= global[i];
        }
        require(groupItems() <= Limits.GROUP_ITEMS, "a work-group has at most 256 work-items");
        require(items < 0x1p62, "a range has at most 2^62 work-items");
    }

    /** A range of one dimension that starts at 0. */
    public static NdRange of(long global, long local) {
        return new NdRange(new long[1], new long[] {global}, new long[] {local});
    }

    /** Chooses fast local sizes for a program that leaves them to the device. */
    public static long[] chooseLocal(long[] global) {
        long[] local = new long[global.length];
        long room = Limits.GROUP_ITEMS;
        for (int i = 0; i < global.length; i++) {
            int step = i == 0 && global[i] % 16 == 0 ? 16 : 1;
            local[i] = room;
            while (local[i] > step && global[i] % local[i] != 0) {
                local[i] -= step;
            }
            room /= local[i];
        }
        return local;
    }

    /** The number of dimensions that the program gave. */
    public int dimensions() {
        return dimensions;
    }

    /** The first global id in dimension 0, 1 or 2. */
    public long offset(int dimension) {
        return offset[dimension];
    }

    /** The number of work-items in dimension 0, 1 or 2. */
    public long global(int dimension) {
        return global[dimension];
    }

    /** The size of a work-group in dimension 0, 1 or 2. */
    public int local(int dimension) {
        return local[dimension];
    }

    /** The number of work-groups in dimension 0, 1 or 2. */
    public long groups(int dimension) {
        return global[dimension] / local[dimension];
    }

    /** The number of all work-groups. */
    public long groups() {
        return groups(0) * groups(1) * groups(2);
    }

    /** The number of work-items in a work-group. */
    public int groupItems() {
        return local[0] * local[1] * local[2];
    }
}
