package io.queztl.bench;

import java.util.List;
import java.util.stream.Stream;

/**
 * A kernel of {@code gpu/kernels.cl}, and its launch.
 *
 * @param n the kernel's last argument
 */
record GpuItem(String name, int n, int globalX, int globalY, int localX, int localY) {
    /** The length of the input and of the output, in floats. */
    static final int FLOATS = (4 << 20) + 32;

    static final List<GpuItem> ALL =
            List.of(
                    new GpuItem("sgemm", 1024, 1024, 1024, 16, 16),
                    new GpuItem("sha256", 32, 8192, 1, 256, 1),
                    new GpuItem("reduction", 1 << 20, 1 << 20, 1, 256, 1),
                    new GpuItem("saxpy", 0, 4 << 20, 1, 256, 1),
                    new GpuItem("nbody", 4096, 4096, 1, 256, 1),
                    new GpuItem("convolution", 2048, 2048, 2048, 16, 16));

    /**
     * What a device has made of an item: a weighted sum of the output, and the least wall time and
     * the mean CPU time of a run in seconds.
     */
    record Result(double checksum, double wall, double cpu) {}

    /** Its arguments for {@code gpu/run.c}. */
    Stream<String> words() {
        return Stream.of(name, n, globalX, globalY, localX, localY).map(String::valueOf);
    }
}
