package io.queztl.devices.virtio.gpu;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Bytes;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** The pieces of guest RAM behind a resource, as one range of bytes. Immutable. */
final class Backing {
    private final GuestMemory memory;
    private final Bytes entries;
    private final long[] addresses;

    /** Where each piece starts in the range, and where the last one ends. */
    private final long[] starts;

    /**
     * @param entries as in a request
     * @throws GpuException if a piece is empty, or not RAM
     */
    Backing(GuestMemory memory, Bytes entries) throws GpuException {
        this.memory = memory;
        this.entries = entries;
        ByteBuffer in = entries.buffer();
        addresses = new long[entries.size() / GpuLayout.ENTRY_BYTES];
        starts = new long[addresses.length + 1];
        for (int i = 0; i < addresses.length; i++) {
            addresses[i] = in.getLong(i * GpuLayout.ENTRY_BYTES);
            long length = Integer.toUnsignedLong(in.getInt(i * GpuLayout.ENTRY_BYTES + Long.BYTES));
            if (length == 0 || !memory.isRam(addresses[i], length)) {
                throw GpuException.invalid("no RAM at 0x%x for a resource".formatted(addresses[i]));
            }
            starts[i + 1] = starts[i] + length;
        }
    }

    Bytes entries() {
        return entries;
    }

    int pieces() {
        return addresses.length;
    }

    /** Whether it has so many bytes at an offset. */
    boolean has(long offset, long bytes) {
        return offset >= 0 && bytes >= 0 && offset <= starts[addresses.length] - bytes;
    }

    /** Fills a segment from an offset at which it {@link #has} that many bytes. */
    void read(long offset, MemorySegment target) {
        int found = Arrays.binarySearch(starts, offset);
        long done = 0;
        for (int i = found >= 0 ? found : -found - 2; done < target.byteSize(); i++) {
            long bytes = Math.min(target.byteSize() - done, starts[i + 1] - offset - done);
            long address = addresses[i] + offset + done - starts[i];
            MemorySegment.copy(memory.ram(), memory.offset(address, bytes), target, done, bytes);
            done += bytes;
        }
    }
}
