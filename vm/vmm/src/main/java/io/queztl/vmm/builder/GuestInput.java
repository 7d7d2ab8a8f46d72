package io.queztl.vmm.builder;

import io.queztl.devices.legacy.Serial;
import io.queztl.devices.share.InputGate;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.block.VirtioBlock;
import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.machine.time.Clock;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Connects the devices that carry input to the {@link InputGate}, if a shared folder uses that. A
 * paused guest cannot refresh what it has cached, so its input is suspended until it resumes. Any
 * thread may call.
 */
final class GuestInput {
    /** Pauses the VM. */
    @FunctionalInterface
    interface Pause {
        void run() throws InterruptedException;
    }

    private static final long PAUSE_POLL_NANOS = 20_000_000;

    private final InputGate gate;
    private final Clock clock;
    private final BooleanSupplier ended;
    private final List<VirtioDevice> devices;
    private final List<Serial> ports;
    private final AtomicInteger pausing = new AtomicInteger();

    /**
     * @param ended whether the VM has ended
     * @param devices the machine's own list, which follows hot plugs
     */
    GuestInput(
            InputGate gate,
            Clock clock,
            BooleanSupplier ended,
            List<VirtioDevice> devices,
            List<Serial> ports) {
        this.gate = gate;
        this.clock = clock;
        this.ended = ended;
        this.devices = devices;
        this.ports = ports;
    }

    /** Connects all devices, once the machine has them. */
    void connectAll() {
        if (gate.hasChecks()) {
            devices.forEach(this::connect);
            ports.forEach(port -> port.beforeInput(this::tryPass, this::isSuspended));
            clock.onResume(this::resume);
        }
    }

    /** Connects one device. */
    void connect(VirtioDevice device) {
        if (!gate.hasChecks()) {
            return;
        }
        if (device instanceof VirtioFs) {
            device.beforeInput(gate::passHold, () -> false);
        } else if (waitsForRefresh(device)) {
            device.beforeInput(this::pass, this::isSuspended);
        }
    }

    /** A refresh needs the shares, and may need the disks. */
    private static boolean waitsForRefresh(VirtioDevice device) {
        return !(device instanceof VirtioFs || device instanceof VirtioBlock);
    }

    /** Whether a disk or a share is serving a request, for which a refresh may be waiting. */
    boolean isStorageBusy() {
        return devices.stream().anyMatch(device -> !waitsForRefresh(device) && device.isBusy());
    }

    private boolean tryPass() {
        return gate.pass() || ended.getAsBoolean();
    }

    /** A device cannot take a filled buffer back, so it waits for the resume or the VM's end. */
    void pass() {
        while (!tryPass() && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(PAUSE_POLL_NANOS);
        }
    }

    private boolean isSuspended() {
        return (clock.paused() || pausing.get() > 0) && !ended.getAsBoolean();
    }

    /** Lets the guest receive the input that is waiting for a refresh, and then pauses it. */
    void pause(Pause pause) throws InterruptedException {
        if (!gate.hasChecks()) {
            pause.run();
            return;
        }
        pausing.incrementAndGet();
        try {
            long deadline = System.nanoTime() + InputGate.MOST_PATIENCE_NANOS;
            for (VirtioDevice device : devices) {
                if (waitsForRefresh(device)) {
                    device.awaitIdle(deadline - System.nanoTime());
                }
            }
            pause.run();
        } finally {
            pausing.decrementAndGet();
            if (!isSuspended()) {
                resume();
            }
        }
    }

    private void resume() {
        devices.stream().filter(GuestInput::waitsForRefresh).forEach(VirtioDevice::resumeInput);
        ports.forEach(Serial::resumeInput);
    }
}
