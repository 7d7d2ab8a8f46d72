package io.queztl.devices.power;

import io.queztl.machine.bus.BusDevice;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import org.jspecify.annotations.Nullable;

/**
 * Microsoft's "virtual machine generation ID": {@link #BYTES} random bytes that differ in each
 * machine restored from a snapshot, and an event that announces the change. The guest's kernel then
 * reseeds its random number generator. The bytes are registers, so firmware does not have to
 * allocate memory for them. They are not part of the machine's state, and are constant for the life
 * of one machine, including reboots.
 */
public final class GenerationId implements BusDevice {
    /** Bytes of the range that the guest reads. */
    public static final int BYTES = 16;

    private final Runnable event;

    /** Drawn once the guest looks: few kernels have a driver. */
    private @Nullable ByteBuffer id; // guarded by this

    /**
     * @param event tells the guest that it has another one
     */
    public GenerationId(Runnable event) {
        this.event = event;
    }

    /** The machine is another one from now on. */
    public void renew() {
        synchronized (this) {
            id = null;
        }
        event.run();
    }

    /** The ID that the guest has read, for a migration; empty if it has not read one. */
    public synchronized byte[] value() {
        return id == null ? new byte[0] : id.array().clone();
    }

    /** Takes over the {@link #value} of a migration's source, which is the same machine. */
    public synchronized void value(byte[] bytes) {
        id = bytes.length == 0 ? null : ByteBuffer.wrap(bytes.clone());
    }

    @Override
    public synchronized long read(long offset, int size) {
        ByteBuffer drawn = id;
        if (drawn == null) {
            byte[] bytes = new byte[BYTES];
            new SecureRandom().nextBytes(bytes);
            drawn = ByteBuffer.wrap(bytes);
            id = drawn;
        }
        long value = 0;
        for (int i = 0; i < size && offset + i < BYTES; i++) {
            value |= (drawn.get((int) offset + i) & 0xffL) << i * 8;
        }
        return value;
    }

    /** It cannot be written. */
    @Override
    public void write(long offset, int size, long value) {}
}
