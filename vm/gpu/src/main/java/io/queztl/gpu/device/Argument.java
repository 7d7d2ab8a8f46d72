package io.queztl.gpu.device;

/** What a launch passes for a {@link Parameter}. */
public sealed interface Argument {
    /** An address in device memory, or 0 for a null pointer. */
    record Buffer(long address) implements Argument {}

    /** Local memory of that size for each work-group. */
    record Local(long bytes) implements Argument {}

    /** A value, in little-endian order. */
    record Value(byte[] bytes) implements Argument {}
}
