package io.queztl.testkit.virtio;

import static org.awaitility.Awaitility.await;

import io.queztl.machine.bus.BusDevice;

/**
 * What a driver does with a device's registers: those of the PCI transport (VirtIO 1.2, 4.1.4.3),
 * whose common configuration begins at offset 0 of the region.
 */
public final class VirtioRegisters {
    private static final long VERSION_1 = 1L << 32;
    private static final int PCI_NOTIFY = 0x3000;
    private static final int PCI_CONFIG = 0x2000;

    /** A register: its offset, and its size in bytes. */
    private enum Register {
        DEVICE_SELECT(0, 4),
        DEVICE_FEATURES(4, 4),
        DRIVER_SELECT(8, 4),
        DRIVER_FEATURES(12, 4),
        QUEUES(18, 2),
        STATUS(20, 1),
        GENERATION(21, 1),
        QUEUE_SELECT(22, 2),
        QUEUE_SIZE(24, 2),
        QUEUE_ENABLE(28, 2),
        DESCRIPTORS(32, 4),
        DRIVER(40, 4),
        DEVICE(48, 4),
        QUEUE_RESET(58, 2);

        final int offset;
        final int bytes;

        Register(int offset, int bytes) {
            this.offset = offset;
            this.bytes = bytes;
        }
    }

    private final BusDevice window;

    /** A driver of the device whose registers are in this BAR. */
    public VirtioRegisters(BusDevice bar) {
        window = bar;
    }

    private long get(Register register) {
        return window.read(register.offset, register.bytes) & -1L >>> 64 - 8 * register.bytes;
    }

    private void set(Register register, long value) {
        window.write(register.offset, register.bytes, value);
    }

    private void setAddress(Register register, long address) {
        window.write(register.offset, 4, address & 0xffff_ffffL);
        window.write(register.offset + 4, 4, address >>> 32);
    }

    /** What the device offers. */
    public long offered() {
        set(Register.DEVICE_SELECT, 0);
        long low = get(Register.DEVICE_FEATURES);
        set(Register.DEVICE_SELECT, 1);
        return low | get(Register.DEVICE_FEATURES) << 32;
    }

    /** Resets the device and waits until that is done. */
    public void reset() throws InterruptedException {
        status(0);
        await("the reset").until(() -> status() == 0);
    }

    /** The status field. */
    public int status() {
        return (int) get(Register.STATUS) & 0xff;
    }

    /** Sets status bits. */
    public void status(int value) {
        set(Register.STATUS, value);
    }

    /** The generation of the device's own configuration. */
    public int generation() {
        return (int) get(Register.GENERATION);
    }

    /**
     * Negotiates: ACKNOWLEDGE, DRIVER, features, FEATURES_OK.
     *
     * @return true if the device agrees
     */
    public boolean negotiate(long features) {
        status(1);
        status(3);
        features(features);
        status(11);
        return (status() & 8) != 0;
    }

    /** Chooses features, whatever the status. */
    public void features(long features) {
        set(Register.DRIVER_SELECT, 0);
        set(Register.DRIVER_FEATURES, features & 0xffff_ffffL);
        set(Register.DRIVER_SELECT, 1);
        set(Register.DRIVER_FEATURES, features >>> 32);
    }

    /** VERSION_1 and those of {@code wanted} that are offered. */
    public long choose(long wanted) {
        return VERSION_1 | offered() & wanted;
    }

    /** Gives the device a queue. */
    public void enable(int index, VirtqueueDriver queue) {
        set(Register.QUEUE_SELECT, index);
        set(Register.QUEUE_SIZE, queue.size());
        setAddress(Register.DESCRIPTORS, queue.descriptors());
        setAddress(Register.DRIVER, queue.driver());
        setAddress(Register.DEVICE, queue.device());
        set(Register.QUEUE_ENABLE, 1);
    }

    /** Resets one queue, which may take until its request has ended. */
    public void resetQueue(int index) {
        set(Register.QUEUE_SELECT, index);
        set(Register.QUEUE_RESET, 1);
    }

    /** Whether the reset of a queue is still in progress. */
    public boolean isResetting(int index) {
        set(Register.QUEUE_SELECT, index);
        return get(Register.QUEUE_RESET) != 0;
    }

    /** Whether a queue is enabled. */
    public boolean isEnabled(int index) {
        set(Register.QUEUE_SELECT, index);
        return get(Register.QUEUE_ENABLE) != 0;
    }

    /** The number of queues. */
    public int queues() {
        return (int) get(Register.QUEUES);
    }

    /** Sets DRIVER_OK. */
    public void start() {
        status(15);
    }

    /** Notifies the device of a queue. */
    public void notifyQueue(int index) {
        window.write(PCI_NOTIFY + 4L * index, 2, index);
    }

    /** Reads the device's own configuration. */
    public long config(int offset, int size) {
        return window.read(PCI_CONFIG + offset, size);
    }

    /** Writes the device's own configuration. */
    public void config(int offset, int size, long value) {
        window.write(PCI_CONFIG + offset, size, value);
    }

    /** The causes of interrupts on the wire since the last call: 1 a queue, 2 the configuration. */
    public long takeInterrupts() {
        return window.read(0x1000, 1);
    }
}
