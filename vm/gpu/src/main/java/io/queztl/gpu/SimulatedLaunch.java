package io.queztl.gpu;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Executable;
import io.queztl.gpu.ir.Executor;
import io.queztl.gpu.ir.HostCall.Environment;
import java.io.ByteArrayOutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A launch on the simulator. Host threads take batches of work-groups in the order of their
 * numbers, so that one number says how far a suspended launch has come. Thread-safe.
 */
final class SimulatedLaunch implements Launch {
    /** Batches grow until they take about this long. */
    private static final long BATCH_NANOS = 1_000_000;

    /** Each host thread's local memory. */
    private static final ThreadLocal<MemorySegment> LOCAL =
            ThreadLocal.withInitial(() ->
                    Arena.ofAuto().allocate(Limits.LOCAL_WINDOW + Limits.GUARD, Limits.ALIGNMENT));

    private final Simulator simulator;
    private final DeviceMemory memory;
    private final Executable executable;
    private final NdRange range;
    private final int[] inputs;
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition idle = lock.newCondition();
    private final List<Executor> executors = new ArrayList<>();
    private long begin;
    private long next;
    private long firstIncomplete = Long.MAX_VALUE;
    private int workers;
    private boolean running;
    private boolean suspended;
    private boolean stopped;
    private @Nullable RuntimeException failure;

    private record Batch(long first, int count) {}

    SimulatedLaunch(
            Simulator simulator,
            DeviceMemory memory,
            Executable executable,
            NdRange range,
            int[] inputs) {
        this.simulator = simulator;
        this.memory = memory;
        this.executable = executable;
        this.range = range;
        this.inputs = inputs;
    }

    @Override
    public long run(long firstGroup) {
        require(firstGroup >= 0 && firstGroup <= range.groups(), "no such work-group");
        locked(() -> {
            begin = firstGroup;
            next = firstGroup;
            running = true;
        });
        Runnable helper = this::work;
        long helpers = Math.min(simulator.threads(), range.groups() - firstGroup) - 1;
        for (int i = 0; i < helpers; i++) {
            simulator.helpers().execute(helper);
        }
        try {
            work();
        } finally {
            for (int i = 0; i < helpers; i++) {
                simulator.helpers().remove(helper);
            }
            locked(this::awaitHelpers);
        }
        if (failure != null) {
            throw failure;
        }
        return Math.min(next, firstIncomplete);
    }

    private void awaitHelpers() {
        running = false;
        while (workers > 0) {
            idle.awaitUninterruptibly();
        }
        suspended = false;
    }

    @Override
    public void suspend() {
        locked(() -> suspended = true);
    }

    @Override
    public void stop() {
        locked(() -> {
            stopped = true;
            executors.forEach(Executor::stop);
        });
    }

    @Override
    public byte[] takeOutput() {
        synchronized (output) {
            byte[] bytes = output.toByteArray();
            output.reset();
            return bytes;
        }
    }

    private void print(byte[] bytes) {
        synchronized (output) {
            output.write(bytes, 0, Math.min(bytes.length, Limits.PRINTF_BYTES - output.size()));
        }
    }

    private void work() {
        if (!join()) {
            return;
        }
        Environment environment = new Environment(memory.window(), LOCAL.get(), this::print);
        try {
            Executor executor = executable.newExecutor(range, inputs, environment);
            locked(() -> executors.add(executor));
            try {
                runBatches(executor);
            } finally {
                locked(() -> executors.remove(executor));
            }
        } catch (RuntimeException e) {
            locked(() -> failure = e);
            stop();
        } finally {
            locked(() -> {
                workers--;
                idle.signalAll();
            });
        }
    }

    private boolean join() {
        lock.lock();
        try {
            workers += running ? 1 : 0;
            return running;
        } finally {
            lock.unlock();
        }
    }

    private void runBatches(Executor executor) {
        int size = 1;
        for (Batch batch; (batch = take(size)) != null; ) {
            long first = batch.first;
            long row = first / range.groups(0);
            long start = System.nanoTime();
            if (!executor.run(
                    (int) (first % range.groups(0)),
                    (int) (row % range.groups(1)),
                    (int) (row / range.groups(1)),
                    batch.count)) {
                locked(() -> firstIncomplete = Math.min(firstIncomplete, first));
            }
            long nanos = System.nanoTime() - start;
            simulator.addBusyNanos(nanos);
            size =
                    Math.clamp(
                            batch.count * BATCH_NANOS / Math.max(nanos, 1),
                            1,
                            Math.min(16 * size, 1 << 20));
        }
    }

    private @Nullable Batch take(int most) {
        lock.lock();
        try {
            if (suspended && next > begin || stopped || next == range.groups()) {
                return null;
            }
            // Batches shrink toward the end, so that the threads finish together.
            long share = Math.ceilDiv(range.groups() - next, 2 * simulator.threads() - 1);
            long inLine = range.groups(0) - next % range.groups(0);
            Batch batch = new Batch(next, (int) Math.min(most, Math.min(share, inLine)));
            next += batch.count;
            return batch;
        } finally {
            lock.unlock();
        }
    }

    private void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }
}
