package io.queztl.gpu.opencl;

import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Source;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What holds buffers and runs kernels. Its callers have checked handles and ranges. Thread-safe;
 * failures are {@link Refusal}s.
 */
interface Device extends AutoCloseable {
    /** Tells the binaries and saved states of different kinds of device apart. */
    int format();

    DeviceInfo info();

    /** Compiles a source to an object. */
    Build compile(OpenClCompiler clang, Source source);

    /** Links objects and libraries to a library or an executable. */
    Build link(OpenClCompiler clang, List<byte[]> objects, boolean library);

    /**
     * Allocates a buffer of zeros.
     *
     * @param address where a saved buffer was; 0 for anywhere
     */
    Buffer allocate(long size, long address);

    /** Loads an executable. */
    Module load(byte[] code);

    @Override
    void close();

    /** Device memory. */
    interface Buffer {
        long size();

        /** What kernels see as its address, if that can be restored; else 0. */
        long address();

        void write(long offset, MemorySegment from);

        void read(long offset, MemorySegment to);

        void free();
    }

    /** A loaded executable. */
    interface Module {
        List<Function> functions();

        /** Prepares a launch, with one argument for each of the kernel's parameters. */
        Execution launch(int kernel, Range range, List<Binding> arguments);

        void unload();
    }

    /** A launch of a kernel. One that cannot be suspended counts as one work-group. */
    interface Execution {
        /** Runs the work-groups from a number on; returns the first that has not run. */
        long run(long firstGroup);

        default long groups() {
            return 1;
        }

        /** Makes {@link #run} return once the work-groups that have begun are complete. */
        default void suspend() {}

        /** Makes {@link #run} return at once. */
        default void stop() {}

        /** Takes what the kernel has printed. */
        default byte[] takeOutput() {
            return new byte[0];
        }
    }

    /** The work-items of a launch; local sizes of 0 leave the choice to the device. */
    record Range(long[] offset, long[] global, long[] local) {}

    /**
     * A kernel.
     *
     * @param required its three required local sizes, or zeros
     */
    record Function(
            String name,
            List<Integer> required,
            int mostItems,
            long localBytes,
            long privateBytes,
            List<Parameter> parameters) {}

    /**
     * A parameter of a kernel, in the terms of {@code clGetKernelArgInfo}.
     *
     * @param size of a value; 0 if the device does not say
     */
    record Parameter(int space, int size, String name, String type, int qualifiers) {
        static final int GLOBAL = 0x119b, LOCAL = 0x119c, CONSTANT = 0x119d, PRIVATE = 0x119e;
    }

    /** What a launch passes for a parameter. */
    sealed interface Binding {
        /** A place in a buffer, or a null pointer. */
        record Pointer(@Nullable Buffer buffer, long offset) implements Binding {}

        record Local(long bytes) implements Binding {}

        record Value(byte[] bytes) implements Binding {}
    }
}
