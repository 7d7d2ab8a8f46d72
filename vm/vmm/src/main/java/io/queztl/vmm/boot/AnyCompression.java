package io.queztl.vmm.boot;

import io.queztl.images.compress.ZstdInputStream;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Reads archives however they are compressed, or not at all: their first bytes say it, not a name
 * or a media type. What one file has several of is read as one stream, as their tools do.
 */
public final class AnyCompression {
    private static final int HEADER = 512;
    private static final int TAR_MAGIC_AT = 257;
    private static final byte[] TAR_MAGIC = "ustar".getBytes(StandardCharsets.US_ASCII);

    private AnyCompression() {}

    /**
     * The plain data.
     *
     * @throws IOException if what looks compressed is damaged
     */
    public static InputStream open(InputStream in) throws IOException {
        BufferedInputStream buffered = new BufferedInputStream(in, 1 << 16);
        buffered.mark(HEADER);
        byte[] start = buffered.readNBytes(HEADER);
        buffered.reset();
        int end = TAR_MAGIC_AT + TAR_MAGIC.length;
        boolean tar =
                start.length == HEADER
                        && Arrays.equals(start, TAR_MAGIC_AT, end, TAR_MAGIC, 0, TAR_MAGIC.length);
        // A tar archive starts with the name of a file, which may be anything.
        Compression compression =
                tar ? null : Compression.detect(new Bytes(MemorySegment.ofArray(start)), 0);
        if (compression == null && !tar && ZstdInputStream.isSkippable(start)) {
            compression = Compression.ZSTD;
        }
        return compression == null ? buffered : compression.open(buffered, false);
    }
}
