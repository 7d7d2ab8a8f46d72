package io.queztl.gpu;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.GpuException;

/** The GPU's cores. Thread-safe. */
public final class Simulator implements AutoCloseable {
    /** Runs each launch on up to that many host threads, with the best engine. */
    public Simulator(int threads) {}

    /** Reads a SPIR-V module, and puts its constants into the memory. */
    public Program load(byte[] spirv, DeviceMemory memory) {
        throw new GpuException("this build cannot read SPIR-V");
    }

    /** The engine in use. */
    public Engine engine() {
        return Engine.best();
    }

    /** The time that all host threads have spent in kernels. */
    public long busyNanos() {
        return 0;
    }

    @Override
    public void close() {}
}
