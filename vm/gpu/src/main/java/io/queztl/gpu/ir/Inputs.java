package io.queztl.gpu.ir;

import io.queztl.gpu.device.Limits;

/** The words that describe a launch to a kernel. Those of the range take one for each dimension. */
public final class Inputs {
    public static final int DIMENSIONS = 0;
    public static final int OFFSET = 1;
    public static final int GLOBAL_SIZE = 4;
    public static final int LOCAL_SIZE = 7;
    public static final int GROUPS = 10;

    /** Each argument starts at a new word. A pointer takes one word. */
    public static final int ARGUMENTS = 16;

    public static final int COUNT = ARGUMENTS + Limits.ARGUMENT_BYTES / 4;

    private Inputs() {}
}
