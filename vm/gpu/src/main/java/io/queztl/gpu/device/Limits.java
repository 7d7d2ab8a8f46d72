package io.queztl.gpu.device;

/** The sizes of the simulated GPU. */
public final class Limits {
    /** The compute units that the device reports. */
    public static final int COMPUTE_UNITS = 32;

    /** The most work-items in a work-group, and in each of its dimensions. */
    public static final int GROUP_ITEMS = 256;

    /** The local memory of a work-group. */
    public static final int LOCAL_BYTES = 64 << 10;

    /** The private memory of a work-item, apart from variables that live in registers. */
    public static final int PRIVATE_BYTES = 128 << 10;

    /** All arguments of a kernel together. */
    public static final int ARGUMENT_BYTES = 4096;

    /** What one launch can print; the rest is dropped. */
    public static final int PRINTF_BYTES = 1 << 20;

    /** The largest device memory. Vector instructions take offsets as signed 32-bit numbers. */
    public static final long MEMORY_BYTES = 1L << 31;

    /** The alignment of every allocation. */
    public static final int ALIGNMENT = 128;

    /**
     * The unallocated bytes at the start of device memory and of local memory. Compiled code wraps
     * an address first and adds small offsets afterwards, so the address must not be negative.
     */
    public static final int MARGIN = 32 << 10;

    /**
     * The accessible bytes behind device memory and local memory, which those offsets can reach.
     */
    public static final int GUARD = 2 * MARGIN;

    /** The size at which addresses of local memory wrap around. */
    public static final int LOCAL_WINDOW = 2 * LOCAL_BYTES;

    private Limits() {}
}
