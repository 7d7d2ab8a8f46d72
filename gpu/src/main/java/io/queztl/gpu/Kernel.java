package io.queztl.gpu;

import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.device.Parameter;
import java.util.List;

/** An entry point of a program. */
public interface Kernel {
    String name();

    List<Parameter> parameters();

    /** The three sizes of {@code reqd_work_group_size}, or none. */
    List<Integer> requiredLocalSize();

    /** The size of the kernel's own local variables. */
    int localBytes();

    /** The size of the private variables of a work-item. */
    int privateBytes();

    /** Checks the arguments, and compiles the kernel at its first use. */
    Launch launch(NdRange range, List<Argument> arguments);
}
