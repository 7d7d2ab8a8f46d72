package io.queztl.devices.virtio;

import io.queztl.linux.EventCounter;
import io.queztl.machine.memory.GuestMemory;
import java.io.IOException;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A VirtIO device without its bus (VirtIO 1.2, section 2). A subclass offers features, fills the
 * configuration space and serves queues in {@link #process}; the transport ({@link VirtioPci})
 * passes on what the driver does, most of it to {@link DeviceControl}.
 *
 * <p>The life of a device, as its status shows:
 *
 * <pre>
 *   reset ──▶ negotiating ──FEATURES_OK──▶ set up ──DRIVER_OK──▶ live ──broken ring──▶ NEEDS_RESET
 *     ▲───────────────────── the driver writes 0 ─────────────────────────────────────────┘
 * </pre>
 *
 * <p>Threads: vCPUs call the transport's side; workers, one or more a device, call {@link #process}
 * with the lock of its queue held, where it pays a vCPU {@link #processNow}; other threads that
 * have something for the guest use {@link #withQueue}. A reset waits for the request that each
 * worker is at, but a vCPU only shortly: then the status stays non-zero until the device has
 * stopped, as 4.1.4.3.1 allows.
 *
 * <p>Lock order: that of {@link DeviceControl}, the queues' locks in order of their number; the
 * transport is called with none but a queue's held.
 */
public abstract class VirtioDevice implements AutoCloseable {
    /** A task on a queue; see {@link #withQueue}. */
    @FunctionalInterface
    public interface QueueTask {
        /** Works with the ring, whose lock is held. */
        void run(Virtqueue ring);
    }

    /** Input or output for a request; see {@link #unlocked}. */
    @FunctionalInterface
    public interface IoTask {
        /** Returns what {@link #unlocked} returns. */
        int run() throws IOException;
    }

    /** The guest's memory. */
    protected final GuestMemory memory;

    private final String name;
    private final int deviceId;
    private final DeviceQueues queues;
    private final QueueWorker[] workers;
    private final GuestErrors errors;
    private final ConfigSpace config;
    private final DeviceControl control;
    private volatile @Nullable VirtioTransport transport;
    private volatile boolean closed;
    private volatile @Nullable Runnable inputGate;
    private volatile BooleanSupplier inputSuspended = () -> false;

    /**
     * @param name for threads and messages, such as {@code block0}
     * @param deviceId VirtIO device type (section 5)
     * @param memory the guest's memory
     * @param configBytes size of the device-specific configuration space
     * @param workers how many threads serve the queues; see {@link #workerOf}
     * @param queueSizes for each queue the largest size it may have
     */
    @SuppressWarnings("this-escape") // the workers start with the first notification
    protected VirtioDevice(
            String name,
            int deviceId,
            GuestMemory memory,
            int configBytes,
            int workers,
            int... queueSizes) {
        if (queueSizes.length > QueueWorker.MAX_QUEUES || workers < 1) {
            throw new IllegalArgumentException(queueSizes.length + " queues");
        }
        this.name = name;
        this.deviceId = deviceId;
        errors = new GuestErrors(name);
        this.memory = memory;
        config = new ConfigSpace(configBytes);
        queues = new DeviceQueues(queueSizes);
        control = new DeviceControl(this, queues, config);
        this.workers = new QueueWorker[workers];
        for (int w = 0; w < workers; w++) {
            this.workers[w] =
                    new QueueWorker(workers == 1 ? name : name + "-" + w, this::serveSafely);
        }
    }

    // ---- what a subclass says

    /** The features of its type that it offers, without those of {@link VirtioFeatures}. */
    protected abstract long deviceFeatures();

    /** The features that it does not offer, but that the driver of a saved guest may have. */
    protected long withheldFeatures() {
        return 0;
    }

    /**
     * Serves a queue: takes what is available and gives back what is done. On a worker, with the
     * queue's lock held.
     *
     * @throws MalformedRingException to set DEVICE_NEEDS_RESET
     */
    protected abstract void process(int queue, Virtqueue ring);

    /**
     * Whether {@link #processNow} is worth trying: to wake a worker takes a vCPU longer than some
     * requests do. Not if not overridden.
     */
    protected boolean quick(int queue) {
        return false;
    }

    /**
     * Serves a queue on the vCPU that notifies, as far as that is sure not to wait for anything and
     * is soon done. With the lock of the queue held.
     *
     * @return false if there is more, for a worker
     */
    protected boolean processNow(int queue, Virtqueue ring) {
        return false;
    }

    /** A queue was served by {@link #process}; its lock is no longer held. On a worker. */
    protected void processed(int queue) {}

    /** Which worker serves a queue; the first one, if not overridden. */
    protected int workerOf(int queue) {
        return 0;
    }

    /** Whether all notifications of a queue go to the same worker, now and later. */
    protected boolean hasOneWorker(int queue) {
        return !quick(queue);
    }

    /** Whether a queue can give the guest data from outside; all can, if not overridden. */
    protected boolean carriesInput(int queue) {
        return true;
    }

    /** The driver has set DRIVER_OK. */
    protected void activated() {}

    /** Resets the device, clearing what the driver configured. All queues' locks are held. */
    protected void deviceReset() {}

    /** One queue is reset; its lock is held. */
    protected void queueReset(int queue) {}

    /** The driver writes the device-specific configuration space; ignored if not overridden. */
    protected void configWritten(int offset, int size, long value) {}

    // ---- for the subclass

    /** The name given at construction. */
    public final String name() {
        return name;
    }

    /**
     * @param gate runs before the driver sees a used buffer; it may wait briefly
     * @param suspended while it is true, no queue that {@link #carriesInput} is served; {@link
     *     #resumeInput} must follow
     */
    public final void beforeInput(Runnable gate, BooleanSupplier suspended) {
        inputGate = gate;
        inputSuspended = suspended;
    }

    /** Serves the queues after a suspension of input; does not wait. */
    public final void resumeInput() {
        control.kickAll();
    }

    /** Whether the host is working on a request; does not wait. */
    public final boolean isBusy() {
        return queues.isBusy();
    }

    /** Waits for the requests in flight, for at most this time. */
    public final void awaitIdle(long nanos) {
        queues.awaitIdle(nanos);
    }

    /** True if the driver has chosen all features of the mask. */
    protected final boolean negotiated(long mask) {
        return control.negotiated(mask);
    }

    /** True between DRIVER_OK and the next reset, unless a ring is broken. */
    public final boolean live() {
        return control.live();
    }

    /** Sets a field of the configuration space without telling the driver. */
    protected final void setConfig(int offset, int size, long value) {
        config.set(offset, size, value);
    }

    /** A field of the configuration space, zero-extended. */
    protected final long getConfig(int offset, int size) {
        return config.get(offset, size);
    }

    /** Tells the driver that the configuration space has changed. */
    protected final void configChanged() {
        config.changed();
        VirtioTransport t = transport;
        if (t != null && live()) {
            t.configInterrupt();
        }
    }

    /**
     * Lets the driver see the chains that were given back, and interrupts it if it wants that. With
     * the queue's lock held.
     */
    protected final void complete(int queue, Virtqueue ring) {
        passGate();
        completeAtOnce(queue, ring);
    }

    /** Runs what was set by {@link #beforeInput}. */
    protected final void passGate() {
        if (inputGate instanceof Runnable gate) {
            gate.run();
        }
    }

    /** As {@link #complete}, for chains that are no input, or after {@link #passGate}. */
    protected final void completeAtOnce(int queue, Virtqueue ring) {
        ring.publish();
        if (ring.interruptWanted()) {
            VirtioTransport t = transport;
            if (t != null) {
                t.queueInterrupt(queue);
            }
        }
    }

    /**
     * Runs a task on a live queue with its lock held, as {@link #process} runs.
     *
     * @return false if the queue is not live or is suspended, so that the task did not run
     */
    protected final boolean withQueue(int queue, QueueTask task) {
        return onRing(
                queue,
                ring -> {
                    task.run(ring);
                    return true;
                });
    }

    /** What the task says; false, too, if the queue is not live or the ring is broken. */
    private boolean onRing(int queue, Predicate<Virtqueue> task) {
        DeviceQueue q = queues.get(queue);
        q.lock.lock();
        try {
            Virtqueue ring = q.ring;
            VirtioTransport t = transport;
            if (ring == null || !control.serving() || t != null && !t.memoryAccess()) {
                return false;
            }
            return !(inputSuspended.getAsBoolean() && carriesInput(queue)) && task.test(ring);
        } catch (MalformedRingException e) {
            broken("queue %d: %s".formatted(queue, e.getMessage()));
            return false;
        } catch (RuntimeException e) {
            if (!closed) {
                broken("queue %d: %s".formatted(queue, e));
            }
            return false;
        } finally {
            q.lock.unlock();
        }
    }

    /**
     * Runs what may take long without the lock of the queue, which the caller holds, so that other
     * threads can serve it too. A reset waits for the end of it. The memory that the chain of a
     * request names stays mapped; whatever else the lock guards may have changed afterwards.
     */
    protected final int unlocked(int queue, IoTask task) throws IOException {
        DeviceQueue q = queues.get(queue);
        q.begin();
        try {
            return task.run();
        } finally {
            q.end();
        }
    }

    /** The number of the worker that calls, -1 if it is another thread. */
    protected final int currentWorker() {
        Thread current = Thread.currentThread();
        for (int w = 0; w < workers.length; w++) {
            if (workers[w].isThread(current)) {
                return w;
            }
        }
        return -1;
    }

    /** Makes this worker also serve a queue. Any thread may call. */
    protected final void kickWorker(int worker, int queue) {
        if (live()) {
            workers[worker].kick(queue);
        }
    }

    /** Makes a queue's worker serve it, as if the driver had notified. Any thread may call. */
    protected final void kick(int queue) {
        if (live()) {
            workers[workerOf(queue)].kick(queue);
        }
    }

    /** Runs with nothing in flight and no queue served. */
    protected final <T> T atRest(Supplier<T> task) {
        return control.atRest(task);
    }

    /** Counts what a driver did wrong without breaking its ring; logs the first few. */
    protected final void guestError(String message) {
        errors.add(message);
    }

    /** How often the driver has done something wrong. */
    public final long errors() {
        return errors.count();
    }

    /** The last thing that the driver did wrong, or null. */
    public final @Nullable String lastError() {
        return errors.last();
    }

    // ---- serving

    /** The driver notifies the device of new buffers in a queue. */
    final void notifyQueue(int index) {
        if (queues.has(index) && !serveNow(index)) {
            kick(index);
        }
    }

    /** What takes the notifications of a queue in place of {@link #notifyQueue}, or null. */
    final @Nullable EventCounter doorbell(int index) {
        return queues.has(index) && hasOneWorker(index)
                ? workers[workerOf(index)].doorbell(index)
                : null;
    }

    private boolean serveNow(int index) {
        DeviceQueue q = queues.get(index);
        // A vCPU must never block.
        if (!live() || !quick(index) || !q.lock.tryLock()) {
            return false;
        }
        try {
            return onRing(index, ring -> processNow(index, ring));
        } finally {
            q.lock.unlock();
        }
    }

    private void serveSafely(int queue) {
        if (!withQueue(queue, ring -> process(queue, ring))) {
            return;
        }
        try {
            processed(queue);
        } catch (RuntimeException e) {
            if (!closed) {
                broken("queue %d: %s".formatted(queue, e));
            }
        }
    }

    /** Stops the device until the driver resets it. */
    final void broken(String message) {
        guestError(message);
        boolean tell = control.needReset();
        VirtioTransport t = transport;
        if (tell && t != null) {
            t.configInterrupt();
        }
    }

    // ---- for the transport and the control plane

    final void attach(VirtioTransport t) {
        transport = t;
    }

    final int deviceId() {
        return deviceId;
    }

    final DeviceControl control() {
        return control;
    }

    /** Clears the driver's configuration of the device and its bus. All queues' locks are held. */
    final void forgetDriver() {
        deviceReset();
        VirtioTransport t = transport;
        if (t != null) {
            t.deviceReset();
        }
    }

    // ---- pause, snapshot, end

    /**
     * Stops taking requests from the queues and waits for those in flight. It is called before
     * {@link #pause} so that the guest can keep running during the wait.
     *
     * @param nanos the timeout
     * @return false on timeout; the device still takes no new requests until {@link #resume}
     */
    public final boolean drain(long nanos) {
        return control.drain(nanos);
    }

    /**
     * Pauses the device: in-flight requests complete, and then the device changes neither guest
     * memory nor its own state until {@link #resume}. The vCPUs must already be paused.
     *
     * @param nanos the timeout
     * @return false on timeout; the device then resumes
     */
    public final boolean pause(long nanos) {
        return control.pause(nanos);
    }

    /** Resumes after {@link #pause} or a restore, and serves the requests waiting in the queues. */
    public final void resume() {
        control.resume();
    }

    /** A copy of what all devices have; for {@link #atRest}. */
    protected final VirtioDeviceState commonState() {
        return control.state();
    }

    /**
     * Replaces the common state; for {@link #atRest}. A live device continues where it left off
     * after {@link #resume}.
     *
     * @throws IllegalArgumentException if the state is not of a device with these queues
     */
    protected final void restoreCommon(VirtioDeviceState state) {
        control.restore(state);
    }

    /** Stops the workers. The device answers the driver still, but does nothing more. */
    @Override
    public void close() {
        closed = true;
        control.close();
        for (QueueWorker w : workers) {
            w.close();
        }
    }
}
