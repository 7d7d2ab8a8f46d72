package io.queztl.images.tar;

import io.queztl.images.archive.TarHeader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Reads a tar archive as busybox and GNU tar write it: ustar headers (POSIX.1-1988), and long names
 * in GNU's types L and K. Archives come from guests, so names are limited to 4,095 bytes and
 * nothing else is held in memory.
 */
final class TarReader {
    /** Types of entries. */
    static final char FILE = '0';

    static final char HARD_LINK = '1';
    static final char SYMBOLIC_LINK = '2';
    static final char DIRECTORY = '5';
    private static final char LONG_NAME = 'L';
    private static final char LONG_LINK = 'K';
    private static final char GLOBAL = 'g';
    private static final char EXTENDED = 'x';

    private static final int MAX_NAME = 4095;

    /**
     * An entry.
     *
     * @param type one of the constants, or an unknown type
     * @param name one character per byte, like {@code link}, the target of a link
     * @param mode permissions
     * @param size of the data, in bytes
     * @param modified seconds since 1970
     */
    record Entry(char type, String name, String link, int mode, long size, long modified) {}

    private final InputStream in;
    private long left;
    private int padding;

    TarReader(InputStream in) {
        this.in = in;
    }

    /**
     * Advances to the next entry.
     *
     * @return null at the end of the archive
     * @throws TarException if the archive is invalid
     */
    @Nullable Entry next() throws IOException {
        String longName = null;
        String longLink = null;
        for (; ; ) {
            skipRest();
            TarHeader header = TarHeader.read(in);
            if (header == null) {
                return null;
            }
            long size = header.size();
            char type = header.type() == 0 ? FILE : (char) (header.type() & 0xff);
            boolean hasData = type != HARD_LINK && type != SYMBOLIC_LINK && type != DIRECTORY;
            if (size < 0) {
                throw new TarException("a file has a negative size");
            }
            left = hasData ? size : 0;
            padding = (int) (-left & TarHeader.BLOCK - 1);
            switch (type) {
                case LONG_NAME -> longName = longText();
                case LONG_LINK -> longLink = longText();
                case GLOBAL, EXTENDED ->
                        throw new TarException("it has pax headers, which are not supported");
                default -> {
                    return new Entry(
                            type,
                            longName == null ? header.name() : longName,
                            longLink == null ? header.link() : longLink,
                            header.mode() & 07777,
                            size,
                            header.modified());
                }
            }
        }
    }

    /**
     * Reads the data of the entry.
     *
     * @return how many bytes; -1 at its end
     */
    int read(byte[] target, int bytes) throws IOException {
        if (left == 0) {
            return -1;
        }
        int n = in.read(target, 0, (int) Math.min(bytes, left));
        if (n < 0) {
            throw new EOFException("it ends too early");
        }
        left -= n;
        return n;
    }

    private void skipRest() throws IOException {
        in.skipNBytes(left + padding);
        left = 0;
        padding = 0;
    }

    private String longText() throws IOException {
        if (left > MAX_NAME + 1) {
            throw new TarException("a name is too long");
        }
        byte[] bytes = in.readNBytes((int) left);
        if (bytes.length < left) {
            throw new EOFException("it ends too early");
        }
        left = 0;
        int length = 0;
        while (length < bytes.length && bytes[length] != 0) {
            length++;
        }
        return new String(bytes, 0, length, StandardCharsets.ISO_8859_1);
    }
}
