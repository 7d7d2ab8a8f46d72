package io.queztl.gpu.ir;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.HostCall.Environment;

/** A kernel that is ready to run. */
public interface Executable {
    /**
     * Allocates what one host thread needs for a launch.
     *
     * @param inputs the words that {@link Inputs} describes
     */
    Executor newExecutor(NdRange range, int[] inputs, Environment environment);
}
