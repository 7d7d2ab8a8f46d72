package io.queztl.gpu.clang;

import java.util.List;

/** Turns OpenCL C into SPIR-V. Thread-safe. */
public interface OpenClCompiler extends AutoCloseable {
    /** Compiles a source to an object. */
    Build compile(Source source);

    /** Expands a source's macros and headers, for another compiler. */
    Build preprocess(Source source);

    /** Links objects and libraries to a library, or to SPIR-V. */
    Build link(List<byte[]> objects, boolean library);

    /** Ends the compiler's processes, and a build that is in progress. */
    @Override
    void close();
}
