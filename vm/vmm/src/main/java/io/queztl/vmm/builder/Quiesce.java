package io.queztl.vmm.builder;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.machine.compute.ComputeService;
import io.queztl.vmm.config.VmException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Pauses the whole machine until this is closed: vCPUs, clock and devices. */
final class Quiesce implements AutoCloseable {
    /** How long a device has at first to end what it is at. */
    private static final long FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final VirtualMachine machine;
    private final List<VirtioDevice> devices;
    private final @Nullable ComputeService gpu;

    /** Before the machine starts, its devices are paused and must not be resumed. */
    private final BooleanSupplier started;

    private final LongConsumer stood;

    @SuppressWarnings("NullAway.Init") // by pause
    private VirtualMachine.Hold hold;

    /**
     * Returns once the machine is paused. Devices finish their in-flight requests while the guest
     * runs; if one takes too long, all resume and the attempt is repeated with a longer timeout.
     *
     * @param action the verb for the error message, such as "save"
     * @param gpu null if the machine has none
     * @param started whether the machine has started
     * @param stood receives how many nanoseconds the guest was paused
     * @param nanos roughly how long to try
     * @throws VmException if that time was not enough
     */
    Quiesce(
            String action,
            VirtualMachine machine,
            List<VirtioDevice> devices,
            @Nullable ComputeService gpu,
            BooleanSupplier started,
            LongConsumer stood,
            long nanos)
            throws InterruptedException {
        this.machine = machine;
        this.devices = devices;
        this.started = started;
        this.stood = stood;
        this.gpu = gpu;
        suspendKernels(action, nanos);
        try {
            pause(action, nanos);
        } catch (InterruptedException | RuntimeException e) {
            resumeKernels();
            throw e;
        }
    }

    /** The guest runs on while the work-groups that have begun come to their end. */
    private void suspendKernels(String action, long nanos) throws InterruptedException {
        if (gpu == null) {
            return;
        }
        gpu.hold(this);
        boolean suspended = false;
        try {
            suspended = gpu.awaitRest(nanos);
        } finally {
            if (!suspended) {
                resumeKernels();
            }
        }
        if (!suspended) {
            throw new VmException(
                    VmException.Code.HOST,
                    "cannot %s the VM while a work-group on its GPU runs so long; try again."
                            .formatted(action));
        }
    }

    private void resumeKernels() {
        if (gpu != null) {
            gpu.release(this);
        }
    }

    private void pause(String action, long nanos) throws InterruptedException {
        long start = System.nanoTime();
        for (long patience = FIRST_NANOS; ; patience *= 2) {
            VirtioDevice busy = drainDevices(patience);
            if (busy == null) {
                hold = holdDrained();
                // The guest may have reset one meanwhile, and set it to work again.
                busy = pauseDevices();
                if (busy == null) {
                    return;
                }
                resume();
            } else {
                resumeDevices();
            }
            if (System.nanoTime() - start > nanos) {
                throw new VmException(
                        VmException.Code.HOST,
                        "cannot %s the VM while %s is busy; try again."
                                .formatted(action, busy.name()));
            }
            TimeUnit.NANOSECONDS.sleep(patience);
        }
    }

    private VirtualMachine.Hold holdDrained() throws InterruptedException {
        try {
            return machine.hold();
        } catch (InterruptedException e) {
            resumeDevices();
            throw e;
        }
    }

    /** Has all devices end what they are at; returns one that does not in time, or null. */
    private @Nullable VirtioDevice drainDevices(long nanos) {
        if (!started.getAsBoolean()) {
            return null;
        }
        long deadline = System.nanoTime() + nanos;
        return devices.stream()
                .filter(device -> !device.drain(Math.max(0, deadline - System.nanoTime())))
                .findFirst()
                .orElse(null);
    }

    /** Pauses all devices; returns one that does not pause immediately, or null. */
    private @Nullable VirtioDevice pauseDevices() {
        if (!started.getAsBoolean()) {
            return null;
        }
        return devices.stream()
                .filter(device -> !device.pause(FIRST_NANOS))
                .findFirst()
                .orElse(null);
    }

    private void resumeDevices() {
        if (started.getAsBoolean()) {
            devices.forEach(VirtioDevice::resume);
        }
    }

    /** How long the guest has been paused. */
    long nanos() {
        return hold.nanos();
    }

    @Override
    public void close() {
        resume();
        resumeKernels();
    }

    private void resume() {
        resumeDevices();
        // Measure first: once the vCPUs resume, this thread may have to wait for a CPU.
        long nanos = hold.nanos();
        hold.close();
        stood.accept(nanos);
    }
}
