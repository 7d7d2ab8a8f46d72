package io.queztl;

import io.queztl.vmm.config.GpuConfig;

/** An OpenCL GPU for {@link VmBuilder#gpu}. It is immutable: the methods return copies. */
public final class Gpu {
    private final GpuConfig config;

    private Gpu(GpuConfig config) {
        this.config = config;
    }

    /** Returns Queztl's simulator, which runs kernels on the host's CPUs, with 1 GiB of memory. */
    public static Gpu simulator() {
        return new Gpu(GpuConfig.DEFAULT);
    }

    /** Returns the first GPU of the host's OpenCL drivers, of whose memory the guest gets 1 GiB. */
    public static Gpu host() {
        return new Gpu(new GpuConfig(GpuConfig.Backend.HOST, 0, 0));
    }

    /** Returns a device for each node of the cluster: its simulator. */
    public static Gpu cluster() {
        return new Gpu(new GpuConfig(GpuConfig.Backend.CLUSTER, 0, 0));
    }

    /**
     * Limits the device memory.
     *
     * @param amount from 16 MiB to 2 GiB
     * @throws QueztlException if it is out of range
     */
    public Gpu memory(MiB amount) {
        return Failures.call(() ->
                new Gpu(new GpuConfig(config.backend(), amount.bytes(), config.timePercent())));
    }

    /**
     * Limits the share of time in which kernels run.
     *
     * @param percent from 1 to 100
     * @throws QueztlException if it is out of range
     */
    public Gpu time(int percent) {
        return Failures.call(
                () -> new Gpu(new GpuConfig(config.backend(), config.memoryBytes(), percent)));
    }

    GpuConfig config() {
        return config;
    }
}
