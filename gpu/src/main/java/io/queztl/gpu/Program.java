package io.queztl.gpu;

import java.util.List;

/** A loaded SPIR-V module. */
public interface Program extends AutoCloseable {
    /** The kernels, in the module's order. */
    List<Kernel> kernels();

    /** The module's strings, in which the translator records the types of arguments. */
    List<String> strings();

    /** Frees the program's constants. */
    @Override
    void close();
}
