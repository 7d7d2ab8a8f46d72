package io.queztl.vmm.migration;

import static io.queztl.vmm.migration.RamPages.PAGE;

import io.queztl.linux.HostFile;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Writes pages of a memory file as frames, for one thread. It reads the file and not the guest's
 * mapping, where reading a hole would allocate memory for it.
 */
final class PageWriter {
    private final FrameStream stream;
    private final HostFile file;
    private final FrameType dataType;
    private final MemorySegment buffer = Arena.ofAuto().allocate(FrameType.MAX_DATA, PAGE);
    private volatile long dataBytes;

    /**
     * @param dataType {@link FrameType#PAGES} or {@link FrameType#POWER_ON_PAGES}
     */
    PageWriter(FrameStream stream, HostFile file, FrameType dataType) {
        this.stream = stream;
        this.file = file;
        this.dataType = dataType;
    }

    /** Returns the pages of a file that are not holes. */
    static BitSet allocated(HostFile file, int pages) {
        BitSet found = new BitSet(pages);
        long end = (long) pages * PAGE;
        for (long at = file.nextData(0); at >= 0 && at < end; ) {
            long hole = file.nextHole(at);
            // Not every host can tell, and the balloon may just have punched this hole.
            hole = Math.min(end, hole <= at ? at + FrameType.MAX_DATA : hole);
            found.set((int) (at / PAGE), (int) Math.ceilDiv(hole, PAGE));
            at = file.nextData(hole);
        }
        return found;
    }

    /**
     * Writes a run of at most {@link RamPages#MAX_RUN} pages.
     *
     * @param zeroes whether pages of zeros must be sent, because the target may have other content
     */
    void write(int first, int count, boolean zeroes) throws IOException {
        MemorySegment run = buffer.asSlice(0, (long) count * PAGE);
        run.asSlice(file.readAll((long) first * PAGE, run)).fill((byte) 0);
        for (int start = 0; start < count; ) {
            boolean zero = zero(start);
            int end = start + 1;
            while (end < count && zero(end) == zero) {
                end++;
            }
            ByteBuffer fields = FrameStream.fields().putInt(first + start);
            if (!zero) {
                MemorySegment data =
                        buffer.asSlice((long) start * PAGE, (long) (end - start) * PAGE);
                stream.write(dataType, fields, data);
                dataBytes = dataBytes() + data.byteSize();
            } else if (zeroes) {
                stream.write(FrameType.ZERO_PAGES, fields.putInt(end - start));
            }
            start = end;
        }
    }

    private boolean zero(int page) {
        return SparseCopy.zeros(buffer, (long) page * PAGE, (page + 1L) * PAGE);
    }

    /** The bytes of memory written so far. Any thread may call. */
    long dataBytes() {
        return dataBytes;
    }
}
