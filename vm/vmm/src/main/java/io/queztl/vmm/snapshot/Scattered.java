package io.queztl.vmm.snapshot;

import io.queztl.linux.HostFile;
import java.lang.foreign.MemorySegment;

/** Reads what lies together in a file to many places of a memory, with few calls. */
final class Scattered {
    private final HostFile file;
    private final MemorySegment memory;
    private final long[] offsets = new long[HostFile.MAX_PIECES];
    private final long[] lengths = new long[HostFile.MAX_PIECES];
    private int count;
    private long start;
    private long end;

    Scattered(HostFile file, MemorySegment memory) {
        this.file = file;
        this.memory = memory;
    }

    /** Adds a piece, which is read by the end of the next {@link #read}. */
    void add(long position, long offset, long length) {
        if (count == offsets.length || position != end) {
            read();
            start = position;
        }
        offsets[count] = offset;
        lengths[count] = length;
        count++;
        end = position + length;
    }

    /**
     * Reads what was added.
     *
     * @throws IllegalArgumentException if the file is too short
     */
    void read() {
        long position = start;
        long read = count == 0 ? 0 : file.read(start, memory, offsets, lengths, count);
        for (int i = 0; i < count; i++) {
            long had = Math.clamp(read, 0, lengths[i]);
            MemorySegment rest = memory.asSlice(offsets[i] + had, lengths[i] - had);
            if (had < lengths[i] && file.readAll(position + had, rest) < rest.byteSize()) {
                throw new IllegalArgumentException("a file of memory changes was truncated");
            }
            read -= had;
            position += lengths[i];
        }
        count = 0;
        start = end;
    }
}
