package io.queztl.images.archive;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A header of a tar archive: POSIX ustar (IEEE 1003.1), with GNU's way to write large numbers.
 * Names stay the bytes they are, one in each character.
 */
public final class TarHeader {
    /** Headers and data fill blocks of this size. */
    public static final int BLOCK = 512;

    private static final int SIZE = 124;
    private static final int CHECKSUM = 148;
    private static final int TYPE = 156;
    private static final int PREFIX = 345;

    private final byte[] block;

    private TarHeader(byte[] block) {
        this.block = block;
    }

    /**
     * Reads a header.
     *
     * @return null at the end of the archive: a block of zeros, or no more bytes
     * @throws IOException if it is not a header, with an error message without subject and full
     *     stop
     */
    public static @Nullable TarHeader read(InputStream in) throws IOException {
        byte[] block = in.readNBytes(BLOCK);
        if (block.length == 0) {
            return null;
        }
        if (block.length < BLOCK) {
            throw new IOException("the archive is truncated");
        }
        int sum = 0;
        boolean zero = true;
        for (int i = 0; i < BLOCK; i++) {
            zero &= block[i] == 0;
            sum += i >= CHECKSUM && i < TYPE ? ' ' : block[i] & 0xff;
        }
        if (zero) {
            return null;
        }
        TarHeader header = new TarHeader(block);
        if (header.number(CHECKSUM, 8) != sum) {
            throw new IOException("the archive has a header with a wrong checksum");
        }
        return header;
    }

    /** What the entry is, a character; 0 in old archives. */
    public byte type() {
        return block[TYPE];
    }

    /** Its path, as far as it has room here. */
    public String name() {
        String name = text(0, 100);
        // GNU's own format has other things where the prefix would be.
        boolean posix = text(257, 6).equals("ustar") && block[262] == 0;
        String prefix = posix ? text(PREFIX, 155) : "";
        return prefix.isEmpty() ? name : prefix + "/" + name;
    }

    /** Where a link leads. */
    public String link() {
        return text(157, 100);
    }

    /** Permissions and the like. */
    public int mode() throws IOException {
        return (int) number(100, 8);
    }

    /** The size of what follows, in bytes. */
    public long size() throws IOException {
        return number(SIZE, 12);
    }

    /** When it was changed, in seconds since 1970. */
    public long modified() throws IOException {
        return number(136, 12);
    }

    /** All of it, for what only some formats have. */
    public byte[] bytes() {
        return block.clone();
    }

    private String text(int at, int bytes) {
        int end = at;
        while (end < at + bytes && block[end] != 0) {
            end++;
        }
        return new String(block, at, end - at, StandardCharsets.ISO_8859_1);
    }

    /** A number of the header; see {@link #number(byte[], int, int)}. */
    public long number(int at, int bytes) throws IOException {
        return number(block, at, bytes);
    }

    /** A number in octal digits, or in GNU's way with the top bit set and base 256. */
    public static long number(byte[] block, int at, int bytes) throws IOException {
        if ((block[at] & 0x80) != 0) {
            long value = (block[at] & 0x40) != 0 ? -1 : 0;
            value = value << 6 | block[at] & 0x3f;
            for (int i = 1; i < bytes; i++) {
                if (bytes > 8 && i < bytes - 8 && block[at + i] != (byte) (value >> 63)) {
                    throw new IOException("the archive has a number that is too big");
                }
                value = value << 8 | block[at + i] & 0xff;
            }
            return value;
        }
        int end = at;
        while (end < at + bytes && block[end] != 0) {
            end++;
        }
        String digits = new String(block, at, end - at, StandardCharsets.ISO_8859_1).strip();
        try {
            return digits.isEmpty() ? 0 : Long.parseLong(digits, 8);
        } catch (NumberFormatException e) {
            throw new IOException("the archive has a header with a damaged number", e);
        }
    }
}
