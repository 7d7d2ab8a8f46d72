package io.queztl.vmm.snapshot;

import io.queztl.linux.SparseCopy;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The CRC32C of a memory's non-zero pages, each preceded by its number (eight bytes, big-endian).
 * Holes and all-zero pages are equivalent.
 */
final class MemoryChecksum implements SparseCopy.Pages {
    private static final int PAGE = 4096;

    private final CRC32C crc = new CRC32C();
    private final ByteBuffer number = ByteBuffer.allocate(Long.BYTES);

    @Override
    public void next(long position, MemorySegment pages) {
        ByteBuffer bytes = pages.asByteBuffer();
        for (int at = 0; at < bytes.capacity(); at += PAGE) {
            crc.update(number.clear().putLong((position + at) / PAGE).flip());
            crc.update(bytes.limit(Math.min(at + PAGE, bytes.capacity())).position(at));
        }
    }

    /** That of all pages so far. */
    int value() {
        return (int) crc.getValue();
    }
}
