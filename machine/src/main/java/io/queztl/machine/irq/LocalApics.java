package io.queztl.machine.irq;

import io.queztl.machine.state.Snapshottable;
import java.util.function.IntConsumer;

/**
 * The local APICs of a VM and the bus between them, whoever has them: the software CPU, or a
 * kernel. What vCPUs do to their own local APIC, and send to each other, never comes by here.
 *
 * <p>Any thread may call any method; none waits for a vCPU.
 */
public interface LocalApics extends MsiSink, Snapshottable<LocalApicsState> {
    /**
     * Delivers a message, as {@link #send}. The I/O APIC's are of the same form.
     *
     * @return true if a local APIC has taken it, or several; of an edge that was taken before, an
     *     accelerator may say so without asking
     */
    boolean deliver(long address, int data);

    @Override
    default void send(long address, int data) {
        deliver(address, data);
    }

    /**
     * Wires the INTR output of a controller to LINT0 of the bootstrap processor, which takes it as
     * ExtINT from the beginning, as firmware would leave it.
     */
    void external(ExternalInterrupts controller);

    /** The level of that output may have changed. */
    void externalChanged();

    /**
     * Sets who hears the vectors of level-triggered interrupts that have ended: the I/O APIC.
     * Nothing is locked when it is called.
     */
    void onEndOfInterrupt(IntConsumer listener);

    /** Presses the NMI button: an edge on LINT1 of every processor. */
    void nmi();
}
