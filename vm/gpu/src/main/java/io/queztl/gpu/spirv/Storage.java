package io.queztl.gpu.spirv;

/** What a pointer points into. */
public enum Storage {
    CONSTANT,
    /** The built-in variables, such as the global id. */
    INPUT,
    LOCAL,
    GLOBAL,
    PRIVATE,
    /** A storage class that OpenCL C 1.2 does not have. */
    OTHER;

    static Storage of(int storageClass) {
        return switch (storageClass) {
            case 0 -> CONSTANT;
            case 1 -> INPUT;
            case 4 -> LOCAL;
            case 5 -> GLOBAL;
            case 7 -> PRIVATE;
            default -> OTHER;
        };
    }
}
