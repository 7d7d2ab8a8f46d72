package io.queztl.gpu;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.spirv.SpirvModule;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The GPU's cores. A launch runs on the thread that calls {@link Launch#run}, and on helper threads
 * that all launches share. Thread-safe.
 */
public final class Simulator implements AutoCloseable {
    /**
     * The most nodes in the translated kernels of all programs; calls can multiply a small module.
     */
    private static final long MOST_NODES = 4_000_000;

    private final int threads;
    private final Engine engine;
    private final ThreadPoolExecutor helpers;
    private final AtomicLong busyNanos = new AtomicLong();
    private long nodes;

    /** Runs each launch on up to that many host threads, with the best engine. */
    public Simulator(int threads) {
        this(threads, Engine.best());
    }

    /** Uses an engine that is {@link Engine#available}. */
    public Simulator(int threads, Engine engine) {
        if (threads < 1 || !engine.available()) {
            throw new IllegalArgumentException(
                    "cannot run " + engine + " on " + threads + " threads");
        }
        this.threads = Math.min(threads, Limits.COMPUTE_UNITS);
        this.engine = engine;
        int size = Math.max(1, this.threads - 1);
        helpers =
                new ThreadPoolExecutor(
                        size,
                        size,
                        10,
                        TimeUnit.SECONDS,
                        new LinkedBlockingQueue<>(),
                        Thread.ofPlatform().daemon().name("queztl-gpu-", 1).factory(),
                        new ThreadPoolExecutor.DiscardPolicy());
        helpers.allowCoreThreadTimeOut(true);
    }

    /**
     * Reads a SPIR-V module, and puts its constants into the memory.
     *
     * @throws GpuException if the module is malformed or unsupported, or the memory is full
     */
    public Program load(byte[] spirv, DeviceMemory memory) {
        return new Program(this, new SpirvModule(spirv), memory);
    }

    /** The engine in use. */
    public Engine engine() {
        return engine;
    }

    /** The time that all host threads have spent in kernels. */
    public long busyNanos() {
        return busyNanos.get();
    }

    int threads() {
        return threads;
    }

    ThreadPoolExecutor helpers() {
        return helpers;
    }

    /** Counts nodes that a program keeps, or with a negative number releases. */
    synchronized void keepNodes(long count) {
        GpuException.require(
                nodes + count <= MOST_NODES, "the loaded programs are too large; release some");
        nodes += count;
    }

    void addBusyNanos(long nanos) {
        busyNanos.addAndGet(nanos);
    }

    /** Lets the helper threads end. Launches that are running go on. */
    @Override
    public void close() {
        helpers.shutdown();
    }
}
