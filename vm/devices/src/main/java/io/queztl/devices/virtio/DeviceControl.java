package io.queztl.devices.virtio;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The control plane of a {@link VirtioDevice}: status, features, configuration space and queues'
 * registers as a driver finds them (VirtIO 1.2, sections 2 and 3.1), resets, and how a VM pauses
 * the device. Any thread.
 *
 * <p>Lock order: {@code lock}, the queues' locks in order of their number, {@code leaf}.
 */
final class DeviceControl {
    private static final long RESET_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final VirtioDevice device;
    private final DeviceQueues queues;
    private final ConfigSpace config;
    private final ReentrantLock lock = new ReentrantLock();
    private final Object leaf = new Object();
    private volatile boolean live;
    private volatile boolean paused;
    private volatile long driverFeatures;
    // guarded by leaf
    private int status;
    private boolean resetting;

    /** After reset. */
    DeviceControl(VirtioDevice device, DeviceQueues queues, ConfigSpace config) {
        this.device = device;
        this.queues = queues;
        this.config = config;
    }

    // ---- for the device

    /** True between DRIVER_OK and the next reset, unless a ring is broken. */
    boolean live() {
        return live;
    }

    /** True if requests may be taken from the queues. */
    boolean serving() {
        return live && !paused;
    }

    /** True if the driver has chosen all features of the mask. */
    boolean negotiated(long mask) {
        return (driverFeatures & mask) == mask;
    }

    /** Sets DEVICE_NEEDS_RESET; true if the device was live, so its driver must be notified. */
    boolean needReset() {
        boolean tell;
        synchronized (leaf) {
            tell = (status & VirtioStatus.DRIVER_OK) != 0 && live;
            live = false;
            if (status != 0) {
                status |= VirtioStatus.NEEDS_RESET;
            }
        }
        config.changed();
        return tell;
    }

    /** Has nothing more taken from the queues, for good. */
    void close() {
        live = false;
        queues.stop();
    }

    // ---- features and status

    long offered() {
        return supported() & ~device.withheldFeatures();
    }

    private long supported() {
        return device.deviceFeatures() | VirtioFeatures.COMMON;
    }

    int driverFeatures(int word) {
        return word == 0 || word == 1 ? (int) (driverFeatures >>> word * 32) : 0;
    }

    /** Sets 32 of the driver's feature bits; ignored once they are agreed. */
    void driverFeatures(int word, int value) {
        lock.lock();
        try {
            if (word != 0 && word != 1 || (status() & VirtioStatus.FEATURES_OK) != 0) {
                return;
            }
            long mask = 0xffff_ffffL << word * 32;
            driverFeatures =
                    driverFeatures & ~mask | Integer.toUnsignedLong(value) << word * 32 & mask;
        } finally {
            lock.unlock();
        }
    }

    int status() {
        synchronized (leaf) {
            return status;
        }
    }

    /** The driver writes the status field (2.1.1, 3.1.1). */
    void status(int value) {
        lock.lock();
        try {
            int old;
            synchronized (leaf) {
                if (resetting) {
                    return;
                }
                old = status;
            }
            if (value == 0) {
                reset();
                return;
            }
            int added = value & ~old & ~VirtioStatus.NEEDS_RESET & 0xff;
            if ((added & VirtioStatus.FEATURES_OK) != 0 && !acceptable()) {
                device.guestError("features 0x%x refused".formatted(driverFeatures));
                added &= ~VirtioStatus.FEATURES_OK;
            }
            int now;
            synchronized (leaf) {
                status |= added;
                now = status;
            }
            boolean agreed = (now & VirtioStatus.FEATURES_OK) != 0;
            if ((added & VirtioStatus.DRIVER_OK) != 0 && agreed && activate()) {
                device.activated();
                kickAll();
            }
        } finally {
            lock.unlock();
        }
    }

    private boolean acceptable() {
        return (driverFeatures & ~supported()) == 0
                && (driverFeatures & VirtioFeatures.VERSION_1) != 0;
    }

    private boolean activate() {
        // Rings that are open stay as they are: no need to wait for what is in flight.
        queues.lock();
        try {
            queues.open(device.memory, driverFeatures);
            synchronized (leaf) {
                live = (status & VirtioStatus.NEEDS_RESET) == 0;
            }
        } catch (MalformedRingException e) {
            device.broken(String.valueOf(e.getMessage()));
            return false;
        } finally {
            queues.unlock();
        }
        return live;
    }

    /** Buffers that were made available before DRIVER_OK count as notified. */
    void kickAll() {
        for (int q = 0; q < queues.count(); q++) {
            device.kick(q);
        }
    }

    private void reset() {
        live = false;
        queues.stop();
        if (queues.tryLockIdle(RESET_WAIT_NANOS)) {
            finishReset();
            return;
        }
        synchronized (leaf) {
            resetting = true;
        }
        later(() -> {
            queues.lockIdle();
            finishReset();
        });
    }

    /** With the locks of all queues held, which are released. */
    private void finishReset() {
        try {
            queues.reset();
            driverFeatures = 0;
            device.forgetDriver();
            synchronized (leaf) {
                status = 0;
                resetting = false;
            }
        } finally {
            queues.unlock();
        }
    }

    /** Ends a reset on a thread of its own, for the vCPU that asked for it has waited enough. */
    private void later(Runnable end) {
        Thread.ofPlatform().daemon().name("queztl-" + device.name() + "-reset").start(end);
    }

    // ---- the queues' registers

    int queueCount() {
        return queues.count();
    }

    /** A queue's registers, or null if there is no such queue. */
    @Nullable VirtqueueState queue(int index) {
        return queues.has(index) ? queues.get(index).registers : null;
    }

    private int queueMaximum(int index) {
        return queues.has(index) ? queues.get(index).maximum : 0;
    }

    /** Changes a queue's registers; ignored while it is enabled or there is no such queue. */
    private void queue(int index, UnaryOperator<VirtqueueState> change) {
        lock.lock();
        try {
            if (!queues.has(index)) {
                return;
            }
            synchronized (leaf) {
                if (resetting) {
                    return;
                }
            }
            DeviceQueue q = queues.get(index);
            if (!q.registers.enabled() && !q.resetting) {
                q.registers = change.apply(q.registers);
            }
        } finally {
            lock.unlock();
        }
    }

    void queueSize(int index, int size) {
        if (size > 0 && size <= queueMaximum(index)) {
            queue(index, r -> r.ofSize(size));
        } else {
            device.guestError("queue %d of %d entries".formatted(index, size));
        }
    }

    void queueAddresses(int index, long descriptors, long driver, long deviceArea) {
        queue(index, r -> r.at(descriptors, driver, deviceArea));
    }

    void enableQueue(int index) {
        lock.lock();
        try {
            queue(index, VirtqueueState::enable);
            if (live && activate()) {
                device.kick(index);
            }
        } finally {
            lock.unlock();
        }
    }

    /** True while a queue's reset waits for the request that it is at. */
    boolean queueResetting(int index) {
        return queues.has(index) && queues.get(index).resetting;
    }

    /** Resets one queue (2.6.1); like the reset of a device, it may be done later. */
    void resetQueue(int index) {
        if (!queues.has(index) || !negotiated(VirtioFeatures.RING_RESET)) {
            return;
        }
        lock.lock();
        try {
            DeviceQueue q = queues.get(index);
            if (q.resetting) {
                return;
            }
            q.stop();
            q.resetting = true;
            if (q.tryLockIdle(RESET_WAIT_NANOS)) {
                finishQueueReset(index);
                return;
            }
            later(() -> {
                q.lockIdle();
                finishQueueReset(index);
            });
        } finally {
            lock.unlock();
        }
    }

    /** With the queue's lock held, which is released. */
    private void finishQueueReset(int index) {
        DeviceQueue q = queues.get(index);
        try {
            q.reset();
            device.queueReset(index);
        } finally {
            q.resetting = false;
            q.lock.unlock();
        }
    }

    // ---- configuration space

    int configGeneration() {
        return config.generation();
    }

    long readConfig(long offset, int size) {
        return config.get(offset, size);
    }

    void writeConfig(long offset, int size, long value) {
        if (offset >= 0 && offset <= config.size() - size) {
            lock.lock();
            try {
                device.configWritten((int) offset, size, value);
            } finally {
                lock.unlock();
            }
        }
    }

    // ---- for the VM

    /** See {@link VirtioDevice#atRest}. */
    <T> T atRest(Supplier<T> task) {
        lock.lock();
        queues.lockIdle();
        try {
            return task.get();
        } finally {
            queues.unlock();
            lock.unlock();
        }
    }

    /** See {@link VirtioDevice#drain}. */
    boolean drain(long nanos) {
        queues.stop();
        return queues.awaitIdle(nanos);
    }

    /** See {@link VirtioDevice#pause}. */
    boolean pause(long nanos) {
        long deadline = System.nanoTime() + nanos;
        lock.lock();
        try {
            paused = true;
            queues.stop();
            while (queues.tryLockIdle(Math.max(0, deadline - System.nanoTime()))) {
                queues.unlock();
                if (!resetWaits()) {
                    return true;
                }
                // The thread that finishes the reset needs the locks that were just released.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        } finally {
            lock.unlock();
        }
        resume();
        return false;
    }

    private boolean resetWaits() {
        synchronized (leaf) {
            return resetting || queues.resetting();
        }
    }

    /** See {@link VirtioDevice#resume}. */
    void resume() {
        lock.lock();
        try {
            if (!resetWaits()) {
                queues.goOn();
            }
            paused = false;
        } finally {
            lock.unlock();
        }
        kickAll();
    }

    /** See {@link VirtioDevice#commonState}. */
    VirtioDeviceState state() {
        List<VirtqueueState> list = queues.states();
        synchronized (leaf) {
            return new VirtioDeviceState(status, driverFeatures, config.generation(), list);
        }
    }

    /** See {@link VirtioDevice#restoreCommon}. */
    void restore(VirtioDeviceState state) {
        if (state.queues().size() != queues.count()) {
            throw new IllegalArgumentException(
                    device.name() + " has " + queues.count() + " queues");
        }
        live = false;
        driverFeatures = state.driverFeatures();
        boolean run =
                (state.status()
                                & (VirtioStatus.FEATURES_OK
                                        | VirtioStatus.DRIVER_OK
                                        | VirtioStatus.NEEDS_RESET))
                        == (VirtioStatus.FEATURES_OK | VirtioStatus.DRIVER_OK);
        for (int i = 0; i < queues.count(); i++) {
            VirtqueueState s = state.queues().get(i);
            queues.get(i).registers = s;
            try {
                queues.get(i).ring =
                        run && s.enabled()
                                ? Virtqueue.open(device.memory, s, driverFeatures)
                                : null;
            } catch (MalformedRingException e) {
                throw new IllegalArgumentException(e.getMessage(), e);
            }
        }
        synchronized (leaf) {
            status = state.status();
            resetting = false;
        }
        config.generation(state.configGeneration());
        live = run;
    }
}
