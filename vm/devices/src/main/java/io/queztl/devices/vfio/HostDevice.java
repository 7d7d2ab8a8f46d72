package io.queztl.devices.vfio;

import io.queztl.linux.EventCounter;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A PCI function of the host, as VFIO offers it. Any thread may call; no method throws. */
public interface HostDevice {
    /** The region with the configuration space; regions 0 to 5 are the BARs. */
    int CONFIG = 7;

    /** The kinds of interrupt. Only one of the first three can be connected at a time. */
    enum Interrupt {
        /** The pin. The host masks it whenever it fires, until {@link #unmaskPin}. */
        INTX(0),
        MSI(1),
        MSIX(2),
        /** The host has detected an uncorrectable error of the device. */
        ERROR(3),
        /** The host wants to unbind the device. */
        REQUEST(4);

        /** VFIO's number for it. */
        final int index;

        Interrupt(int index) {
            this.index = index;
        }
    }

    /** Its address on the host, such as {@code 0000:03:00.0}. */
    String address();

    /** The size of a region in bytes; 0 if there is none. */
    long size(int region);

    /** Reads 1, 2, 4 or 8 bytes of a region; all ones if the host refuses. */
    long read(int region, long offset, int size);

    /** Writes 1, 2, 4 or 8 bytes of a region, unless the host refuses. */
    void write(int region, long offset, int size, long value);

    /**
     * A BAR in this process's memory, or null if it cannot be mapped. An access to it is fatal
     * while the device does not decode memory, or is not in the power state D0.
     */
    @Nullable MemorySegment mapping(int bar);

    /** The number of interrupts of a kind. */
    int vectors(Interrupt kind);

    /**
     * Enables the first interrupts of a kind, each of which adds to its counter.
     *
     * @return false if the host cannot provide that many
     */
    boolean connect(Interrupt kind, List<EventCounter> counters);

    /** Disables the interrupts of a kind. */
    void disconnect(Interrupt kind);

    /** Lets the pin fire again, which it does at once if it is still asserted. */
    void unmaskPin();

    /** Resets the function; false if the host has no way to. */
    boolean reset();
}
