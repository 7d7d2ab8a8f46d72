package io.queztl.machine.irq;

import io.queztl.machine.state.Snapshottable;
import java.util.function.IntConsumer;

/**
 * The local APICs of a VM and the bus between them, implemented by the software CPU or by a kernel.
 * A vCPU's accesses to its own local APIC, and interrupts between vCPUs, bypass this interface.
 *
 * <p>Any thread may call any method; none waits for a vCPU.
 */
public interface LocalApics extends MsiSink, Snapshottable<LocalApicsState> {
    /**
     * Delivers a message, like {@link #send}. Messages from the I/O APIC have this format too.
     *
     * @return true if at least one local APIC accepted it; for an edge-triggered interrupt that was
     *     accepted before, an accelerator may return true without checking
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
     * Sets the listener (the I/O APIC) that receives the vector when a level-triggered interrupt
     * ends. It is called with no lock held.
     */
    void onEndOfInterrupt(IntConsumer listener);

    /** Presses the NMI button: an edge on LINT1 of every processor. */
    void nmi();
}
