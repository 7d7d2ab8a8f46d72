package io.queztl.gpu.ir;

/** The memories that a kernel can address. An address wraps around at the end of its memory. */
public enum Space {
    GLOBAL,
    LOCAL,
    /** Accessed in aligned words only. */
    PRIVATE
}
