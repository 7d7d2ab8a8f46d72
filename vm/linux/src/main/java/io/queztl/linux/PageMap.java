package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;

/** What the kernel says of this process's pages ({@code /proc/self/pagemap}). */
public final class PageMap {
    private static final Path FILE = Path.of("/proc/self/pagemap");
    private static final int PAGE = 4096;
    private static final int ENTRIES = 4096;
    private static final byte[] UNTOUCHED = new byte[ENTRIES * Long.BYTES];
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
        long[] values = new long[ENTRIES];
        ByteBuffer entries = ByteBuffer.allocate(ENTRIES * Long.BYTES);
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
                int read = entries.flip().limit() / Long.BYTES;
                // Most of a guest's RAM is untouched, and the JVM has not compiled this loop.
                if (!Arrays.equals(entries.array(), UNTOUCHED)) {
                    entries.asLongBuffer().get(values, 0, read);
                    for (int i = 0; i < read; i++) {
                        if ((values[i] & (PRESENT | SWAPPED)) != 0
                                && (values[i] & FILE_PAGE) == 0) {
                            written.set(page + i);
                        }
                    }
                }
                page += read;
            }
        } catch (IOException e) {
            // Not every host has this file: gVisor has none.
            written.set(0, count);
        }
        return written;
    }
}
