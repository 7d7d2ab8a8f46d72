package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.BitSet;

/** What the kernel says of this process's pages ({@code /proc/self/pagemap}). */
public final class PageMap {
    private static final Path FILE = Path.of("/proc/self/pagemap");
    private static final int PAGE = 4096;
    private static final int ENTRIES = 8192;
    private static final long PRESENT = 1L << 63;
    private static final long SWAPPED = 1L << 62;

    /** The page belongs to a file, or is shared. */
    private static final long FILE_PAGE = 1L << 61;

    private PageMap() {}

    /**
     * Which pages of a {@link Mmap#copy} this process has written, and so has for itself. Where the
     * kernel does not tell, these are all.
     *
     * @param pages whole pages
     */
    public static BitSet written(MemorySegment pages) {
        int count = Math.toIntExact(pages.byteSize() / PAGE);
        BitSet written = new BitSet(count);
        ByteBuffer entries = ByteBuffer.allocateDirect(ENTRIES * Long.BYTES);
        entries.order(ByteOrder.nativeOrder());
        try (FileChannel file = FileChannel.open(FILE)) {
            for (int page = 0; page < count; ) {
                entries.clear().limit(Math.min(ENTRIES, count - page) * Long.BYTES);
                long entry = pages.address() / PAGE + page;
                while (entries.hasRemaining()) {
                    if (file.read(entries, entry * Long.BYTES + entries.position()) <= 0) {
                        throw new IOException("an entry is missing");
                    }
                }
                for (entries.flip(); entries.hasRemaining(); page++) {
                    long value = entries.getLong();
                    if ((value & (PRESENT | SWAPPED)) != 0 && (value & FILE_PAGE) == 0) {
                        written.set(page);
                    }
                }
            }
        } catch (IOException e) {
            // Not every host has this file: gVisor has none.
            written.set(0, count);
        }
        return written;
    }
}
