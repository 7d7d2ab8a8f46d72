package io.queztl.store.transfer;

import static io.queztl.store.transfer.TreeMessage.BLOCK;

import io.queztl.linux.HostFile;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/** Reads the blocks of a file that are not all zeros. Holes cost no time. */
final class FileBlocks {
    private static final int PAGE = 4096;
    private static final int BUFFER = 32 * BLOCK;

    private FileBlocks() {}

    /** Receives blocks in ascending order. */
    @FunctionalInterface
    interface Visitor {
        /** The data is valid during the call; only the file's last block may be short. */
        void block(long index, ByteBuffer data) throws IOException;
    }

    /** Reads the first {@code size} bytes, or fewer if the file shrinks. */
    static void read(HostFile file, long size, Visitor visitor) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(Math.min(BUFFER, size));
            long at = size == 0 ? -1 : file.nextData(0);
            while (at >= 0 && at < size) {
                at -= at % BLOCK;
                long count = file.readAll(at, buffer.asSlice(0, Math.min(BUFFER, size - at)));
                for (long start = 0; start < count; start += BLOCK) {
                    MemorySegment block = buffer.asSlice(start, Math.min(BLOCK, count - start));
                    if (!isZero(block)) {
                        visitor.block((at + start) / BLOCK, block.asByteBuffer());
                    }
                }
                at = count < BUFFER ? -1 : file.nextData(at + count);
            }
        }
    }

    private static boolean isZero(MemorySegment block) {
        for (long page = 0; page < block.byteSize(); page += PAGE) {
            if (!SparseCopy.zeros(block, page, Math.min(page + PAGE, block.byteSize()))) {
                return false;
            }
        }
        return true;
    }
}
