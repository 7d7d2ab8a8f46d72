package io.queztl.devices.virtio.gpu;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Bytes;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.ToLongFunction;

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
        long done = 0;
        for (int i = pieceAt(offset); done < target.byteSize(); i++) {
            long bytes = Math.min(target.byteSize() - done, starts[i + 1] - offset - done);
            MemorySegment.copy(
                    memory.ram(),
                    memory.offset(address(i, offset + done), bytes),
                    target,
                    done,
                    bytes);
            done += bytes;
        }
    }

    /** Copies a segment to an offset at which it {@link #has} that many bytes. */
    void write(long offset, MemorySegment source) {
        long done = 0;
        for (int i = pieceAt(offset); done < source.byteSize(); i++) {
            long bytes = Math.min(source.byteSize() - done, starts[i + 1] - offset - done);
            memory.write(address(i, offset + done), source.asSlice(done, bytes));
            done += bytes;
        }
    }

    /**
     * Passes a range that it {@link #has} to a stream, piece by piece, until that takes no more.
     *
     * @param fills whether the stream writes to the pieces
     * @param stream returns how many bytes it has used, or a negative number if it has ended
     * @return the bytes used; negative if the stream has ended, unless it has filled in some first
     */
    long stream(long offset, long length, boolean fills, ToLongFunction<MemorySegment> stream) {
        long done = 0;
        while (done < length) {
            int piece = pieceAt(offset + done);
            long bytes = Math.min(length - done, starts[piece + 1] - offset - done);
            long address = address(piece, offset + done);
            long used =
                    stream.applyAsLong(memory.ram().asSlice(memory.offset(address, bytes), bytes));
            if (used <= 0) {
                return fills && done > 0 || used == 0 ? done : used;
            }
            if (fills) {
                memory.written(address, used);
            }
            done += used;
        }
        return done;
    }

    private int pieceAt(long offset) {
        int found = Arrays.binarySearch(starts, offset);
        return found >= 0 ? found : -found - 2;
    }

    private long address(int piece, long offset) {
        return addresses[piece] + offset - starts[piece];
    }
}
