package io.queztl.gpu.ir;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.HostCall.Environment;

/** A kernel that is ready to run. */
public interface Executable {
    /** Does the slow work that a range needs, and throws if the engine cannot run it. */
    void prepare(NdRange range);

    /**
     * Allocates what one host thread needs for a launch.
     *
     * @param inputs the words that {@link Inputs} describes
     */
    Executor newExecutor(NdRange range, int[] inputs, Environment environment);
}
