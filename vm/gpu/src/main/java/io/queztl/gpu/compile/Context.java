package io.queztl.gpu.compile;

import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.optimize.RowLayout;

/**
 * The memory through which Java and compiled code talk, and the registers that lead to it. Kernels
 * cannot address any of it but their private variables.
 *
 * <pre>
 * r13: context   bases, status, stop flag, inputs, lanes of host calls
 * r14: local memory          r15: global memory
 * rbp: the frame of a row    private variables | resume address, next frame, row | spilled values
 * </pre>
 *
 * <p>Private variables are interleaved: word n of all lanes is vector n.
 */
final class Context {
    static final int CONTEXT = 13;
    static final int LOCAL = 14;
    static final int GLOBAL = 15;
    static final int FRAME = Assembler.RBP;

    static final int GLOBAL_BASE = 0;
    static final int LOCAL_BASE = 8;

    /** The frame whose resume address the next call continues at. */
    static final int CURRENT_FRAME = 16;

    /** Why the code returned: the number of a host call, or one of the two below. */
    static final int STATUS = 24;

    static final int DONE = -1;
    static final int STOPPED = -2;

    /** Not 0 once the code must stop. Every backward jump tests it. */
    static final int STOP = 64;

    /** The size of the places for vectors that follow. */
    static final int VECTOR = 64;

    /** Two vectors, for stores that go lane by lane. */
    static final int SCRATCH = 128;

    /** The lanes that take part in a host call. */
    static final int CALL_MASK = SCRATCH + 2 * VECTOR;

    static final int CALL_WORDS = CALL_MASK + VECTOR;
    static final int INPUTS = CALL_WORDS + HostCall.WORDS * VECTOR;
    static final int BYTES = INPUTS + 4 * RowLayout.INPUTS + VECTOR - 1 & -VECTOR;

    /** In a frame. */
    static final int RESUME = 0;

    static final int NEXT_FRAME = 8;
    static final int ROW = 16;
    static final int SPILLS = VECTOR;

    private Context() {}
}
