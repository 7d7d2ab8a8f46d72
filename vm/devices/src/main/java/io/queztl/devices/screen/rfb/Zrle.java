package io.queztl.devices.screen.rfb;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Picture;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.Deflater;

/**
 * The ZRLE encoding (RFC 6143, 7.7.6) of one connection, whose rectangles share a zlib stream.
 * Tiles are solid, runs or raw; zlib finds most of what palettes would save.
 */
final class Zrle implements AutoCloseable {
    private static final int TILE = 64;
    private static final byte RAW = 0;
    private static final byte SOLID = 1;
    private static final byte RUNS = (byte) 128;

    private final Deflater deflater = new Deflater(Deflater.BEST_SPEED);

    /** Runs are used only if they are two pixels long on average, so raw is the longest. */
    private final ByteBuffer tile = ByteBuffer.allocate(1 + TILE * TILE * Integer.BYTES);

    private final byte[] piece = new byte[1 << 14];

    /** Writes the data of a rectangle. */
    void write(Picture picture, PixelFormat format, DataOutputStream out) throws IOException {
        ByteArrayOutputStream deflated = new ByteArrayOutputStream();
        for (int y = 0; y < picture.height(); y += TILE) {
            for (int x = 0; x < picture.width(); x += TILE) {
                encode(
                        picture.copy(new Area(x, y, TILE, TILE).intersection(picture.area()))
                                .pixels(),
                        format);
                deflater.setInput(tile.array(), 0, tile.position());
                while (!deflater.needsInput()) {
                    deflated.write(piece, 0, deflater.deflate(piece));
                }
            }
        }
        int length;
        do {
            length = deflater.deflate(piece, 0, piece.length, Deflater.SYNC_FLUSH);
            deflated.write(piece, 0, length);
        } while (length == piece.length);
        out.writeInt(deflated.size());
        deflated.writeTo(out);
    }

    private void encode(int[] pixels, PixelFormat format) {
        int runs = 1;
        for (int i = 1; i < pixels.length; i++) {
            runs += pixels[i] == pixels[i - 1] ? 0 : 1;
        }
        tile.clear();
        if (runs == 1) {
            format.putCompact(tile.put(SOLID), pixels[0]);
        } else if (2 * runs <= pixels.length) {
            tile.put(RUNS);
            encodeRuns(pixels, format);
        } else {
            tile.put(RAW);
            for (int pixel : pixels) {
                format.putCompact(tile, pixel);
            }
        }
    }

    /**
     * A run is its pixel, and bytes that add up to its length less one; all but the last are 255.
     */
    private void encodeRuns(int[] pixels, PixelFormat format) {
        int start = 0;
        for (int i = 1; i <= pixels.length; i++) {
            if (i == pixels.length || pixels[i] != pixels[start]) {
                format.putCompact(tile, pixels[start]);
                int left = i - start - 1;
                for (; left >= 255; left -= 255) {
                    tile.put((byte) 255);
                }
                tile.put((byte) left);
                start = i;
            }
        }
    }

    @Override
    public void close() {
        deflater.end();
    }
}
