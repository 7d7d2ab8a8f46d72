package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * What the kernel says of this process's pages ({@code /proc/self/pagemap}); for one thread. A
 * container's RAM takes a thousand queries, so they share the file and the buffers.
 */
public final class PageMap implements AutoCloseable {
    private static final Path FILE = Path.of("/proc/self/pagemap");
    private static final int PAGE = 4096;
    private static final int ENTRIES = 4096;
    private static final byte[] UNTOUCHED = new byte[ENTRIES * Long.BYTES];
    private static final long PRESENT = 1L << 63;
    private static final long SWAPPED = 1L << 62;

    /** The page belongs to a file, or is shared. */
    private static final long FILE_PAGE = 1L << 61;

    private final long[] values = new long[ENTRIES];
    private final ByteBuffer entries =
            ByteBuffer.allocate(ENTRIES * Long.BYTES).order(ByteOrder.nativeOrder());
    private @Nullable FileChannel opened;

    /**
     * Which pages of a {@link Mmap#copy} this process has written, and so has for itself. Where the
     * kernel does not tell, these are all.
     *
     * @param pages whole pages
     */
    public BitSet written(MemorySegment pages) {
        int count = Math.toIntExact(pages.byteSize() / PAGE);
        BitSet written = new BitSet();
        try {
            FileChannel file = opened == null ? FileChannel.open(FILE) : opened;
            opened = file;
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

    @Override
    public void close() {
        try {
            if (opened != null) {
                opened.close();
            }
        } catch (IOException e) {
            Log.debug(PageMap.class, "the closing of " + FILE, e);
        }
    }
}
