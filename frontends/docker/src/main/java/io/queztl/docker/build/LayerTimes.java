package io.queztl.docker.build;

import io.queztl.vmm.boot.AnyCompression;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.tar.TarUtils;

/**
 * Changes the times in a layer that the builder has written, and leaves every other byte as it is.
 */
final class LayerTimes {
    private static final int BLOCK = TarConstants.DEFAULT_RCDSIZE;

    // Fields of a tar header.
    private static final int SIZE = 124;
    private static final int TIME = 136;
    private static final int CHECKSUM = 148;
    private static final int NUMBER_BYTES = 12;

    private LayerTimes() {}

    /** Writes the archive of a blob, in which no file is later than a time. */
    static void clamp(Path blob, Instant latest, OutputStream out) throws IOException {
        try (InputStream raw = Files.newInputStream(blob);
                InputStream in = new BufferedInputStream(AnyCompression.open(raw))) {
            byte[] block = new byte[BLOCK];
            long contentBlocks = 0;
            while (in.readNBytes(block, 0, BLOCK) == BLOCK) {
                contentBlocks = contentBlocks > 0 ? contentBlocks - 1 : header(block, latest);
                out.write(block);
            }
        } catch (IllegalArgumentException e) {
            throw new IOException("a layer has an invalid header", e);
        }
    }

    /** Changes a header, and returns how many blocks of content follow it. */
    private static long header(byte[] block, Instant latest) {
        if (TarUtils.parseOctalOrBinary(block, TIME, NUMBER_BYTES) > latest.getEpochSecond()) {
            int _ =
                    TarUtils.formatLongOctalOrBinaryBytes(
                            latest.getEpochSecond(), block, TIME, NUMBER_BYTES);
            Arrays.fill(block, CHECKSUM, CHECKSUM + TarConstants.CHKSUMLEN, (byte) ' ');
            int _ =
                    TarUtils.formatCheckSumOctalBytes(
                            TarUtils.computeCheckSum(block),
                            block,
                            CHECKSUM,
                            TarConstants.CHKSUMLEN);
        }
        return Math.ceilDiv(TarUtils.parseOctalOrBinary(block, SIZE, NUMBER_BYTES), BLOCK);
    }
}
