package io.queztl.machine.bus;

import io.queztl.linux.EventCounter;
import org.jspecify.annotations.Nullable;

/**
 * A handler for reads and writes in a range of a {@link Bus}. It receives only the offset within
 * its range. Several vCPU threads may call it concurrently: a device guards its own state. It
 * answers every guest access and never throws for guest input.
 */
public interface BusDevice {
    /**
     * Reads a register.
     *
     * @param offset bytes from the start of the device's range
     * @param size bytes to read: 1, 2, 4 or 8
     * @return the value, in the low {@code size} bytes; higher bytes are ignored
     */
    long read(long offset, int size);

    /**
     * Writes a register.
     *
     * @param offset bytes from the start of the device's range
     * @param size bytes to write: 1, 2, 4 or 8
     * @param value the value, zero-extended
     */
    void write(long offset, int size, long value);

    /**
     * For an accelerator that can do so sooner than it calls {@link #write}: a counter to add 1 to
     * in place of each write to a register, whatever is written.
     *
     * @return null if the write has to come here
     */
    default @Nullable EventCounter doorbell(long offset) {
        return null;
    }
}
