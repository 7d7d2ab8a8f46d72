package io.queztl.devices.virtio;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.pci.PciConfigSpace;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.irq.IrqLine;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtioRegisters;
import io.queztl.testkit.virtio.VirtqueueDriver;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** A VirtIO device on its bus, and a driver that has set up its queues. */
@Timeout(300)
public abstract class VirtioDeviceFixture {
    protected static final long RAM = 4L << 20;
    protected static final long DATA = 2L << 20;
    static final long RINGS = 1L << 20;
    static final int QUEUE = 16;

    protected GuestMemory memory;
    protected VirtioDevice device;
    protected VirtioPci pci;
    protected VirtioRegisters registers;
    protected final Semaphore interrupts = new Semaphore(0);
    protected VirtqueueDriver[] queues = new VirtqueueDriver[0];

    /** The device under test. */
    protected abstract VirtioDevice create(GuestMemory ram) throws Exception;

    @BeforeEach
    void build() throws Exception {
        memory = new GuestMemory(RAM);
        device = create(memory);
        attachBus();
    }

    /** Puts the device on its bus; again after it was replaced by another. */
    protected final void attachBus() {
        pci = new VirtioPci(device, 0xff0000, new Bus(), new Bus(), (a, d) -> {}, line());
        pci.pci().writeConfig(PciConfigSpace.COMMAND, 2, 6);
        registers = new VirtioRegisters(pci);
    }

    private IrqLine line() {
        return level -> {
            if (level) {
                interrupts.release();
            }
        };
    }

    @AfterEach
    void close() throws Exception {
        device.close();
        memory.close();
    }

    protected void start(long features) {
        // A device that withholds packed rings still takes them from a saved guest.
        long ring = features & VirtioFeatures.PACKED_RING;
        assertThat(registers.negotiate(registers.choose(features) | ring)).isTrue();
        boolean packed = ring != 0;
        queues = new VirtqueueDriver[registers.queues()];
        for (int q = 0; q < queues.length; q++) {
            long base = RINGS + q * VirtqueueDriver.bytes(QUEUE);
            queues[q] = new VirtqueueDriver(memory, base, QUEUE, packed);
            registers.enable(q, queues[q]);
        }
        registers.start();
    }

    protected VirtqueueDriver.Used await(int queue) {
        try {
            return Objects.requireNonNull(
                    Awaitility.await().until(queues[queue]::poll, Objects::nonNull));
        } catch (ConditionTimeoutException e) {
            throw new AssertionError(
                    "nothing came back; status " + registers.status() + ", " + device.lastError(),
                    e);
        }
    }
}
