package io.queztl.gpu.device;

/**
 * A parameter of a kernel.
 *
 * @param name empty if the module does not name it
 * @param bytes the size of a value, or 8 for a pointer
 */
public record Parameter(String name, Kind kind, int bytes) {
    /** What a parameter takes. */
    public enum Kind {
        /** An {@link Argument.Buffer}. */
        GLOBAL,
        /** An {@link Argument.Buffer}. */
        CONSTANT,
        /** An {@link Argument.Local}. */
        LOCAL,
        /** An {@link Argument.Value}: a scalar, a vector or a structure. */
        VALUE
    }
}
