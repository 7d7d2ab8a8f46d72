import org.jspecify.annotations.NullMarked;

/**
 * The GPU's cores, which run SPIR-V on the host's vector units, and the OpenCL device over them.
 */
@NullMarked
module io.queztl.gpu {
    requires static transitive org.jspecify;
    requires transitive io.queztl.machine;
    requires io.queztl.linux;

    exports io.queztl.gpu.clang;
    exports io.queztl.gpu.opencl;
}
