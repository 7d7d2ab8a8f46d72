package io.queztl.docker.archive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.compress.archivers.tar.TarUtils;

/**
 * Passes a tar archive through, and collects the headers of its entries that have extended
 * attributes. The guest's tar ignores those; {@code agent -a} sets them afterwards.
 */
final class AttributeHeaders extends InputStream {
    private static final int BLOCK = 512;
    private static final int SIZE = 124;
    private static final int SIZE_BYTES = 12;
    private static final int TYPE = 156;
    private static final int MOST_BYTES = 32 << 20;
    private static final Pattern LARGE_SIZE = Pattern.compile("(?m)^[0-9]+ size=([0-9]{1,18})$");

    private final InputStream tar;
    private final ByteArrayOutputStream collected = new ByteArrayOutputStream();

    /** The extension headers of the next entry, with their data. */
    private final ByteArrayOutputStream extensions = new ByteArrayOutputStream();

    private final byte[] header = new byte[BLOCK];
    private int filled;

    /** The data and padding before the next header. */
    private long left;

    private boolean withinExtension;
    private boolean overflowed;

    AttributeHeaders(InputStream tar) {
        this.tar = tar;
    }

    /**
     * Returns those entries as an archive in which each is empty; no bytes if there are none.
     *
     * @throws IOException if there were too many
     */
    synchronized byte[] collected() throws IOException {
        if (overflowed) {
            throw new IOException(
                    "cannot set the extended attributes: their headers exceed %d MiB; copy fewer files at once"
                            .formatted(MOST_BYTES >> 20));
        }
        return collected.toByteArray();
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int start, int length) throws IOException {
        int count = tar.read(bytes, start, length);
        scan(bytes, start, start + count);
        return count;
    }

    @Override
    public int available() throws IOException {
        return tar.available();
    }

    private synchronized void scan(byte[] bytes, int start, int end) {
        for (int at = start, step; at < end && !overflowed; at += step) {
            if (left > 0) {
                step = (int) Math.min(left, end - at);
                left -= step;
                if (withinExtension) {
                    extensions.write(bytes, at, step);
                }
            } else {
                step = Math.min(BLOCK - filled, end - at);
                System.arraycopy(bytes, at, header, filled, step);
                filled = (filled + step) % BLOCK;
                if (filled == 0) {
                    takeHeader();
                }
            }
            overflowed = collected.size() + extensions.size() > MOST_BYTES;
        }
    }

    private void takeHeader() {
        long size;
        try {
            size = TarUtils.parseOctalOrBinary(header, SIZE, SIZE_BYTES);
        } catch (IllegalArgumentException e) {
            size = 0; // the guest's tar refuses the archive
        }
        withinExtension = header[TYPE] == 'x' || header[TYPE] == 'L' || header[TYPE] == 'K';
        if (withinExtension) {
            extensions.writeBytes(header);
        } else if (extensions.size() > 0) {
            String records = extensions.toString(ISO_8859_1);
            Matcher large = LARGE_SIZE.matcher(records.replace('\0', '\n'));
            size = size == 0 && large.find() ? Long.parseLong(large.group(1)) : size;
            if (records.contains(" SCHILY.xattr.")) {
                Arrays.fill(header, SIZE, SIZE + SIZE_BYTES, (byte) '0');
                collected.writeBytes(extensions.toByteArray());
                collected.writeBytes(header);
            }
            extensions.reset();
        }
        left = (size + BLOCK - 1) & -BLOCK;
    }
}
