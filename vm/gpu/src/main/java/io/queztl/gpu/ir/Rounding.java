package io.queztl.gpu.ir;

/** The rounding modes, in the order of their numbers in x86. */
public enum Rounding {
    NEAREST_EVEN,
    DOWN,
    UP,
    TOWARD_ZERO
}
