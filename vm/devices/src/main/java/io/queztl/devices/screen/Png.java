package io.queztl.devices.screen;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32;
import java.util.zip.DeflaterOutputStream;

/** Writes pictures as PNG with 8 bits each of red, green and blue. */
public final class Png {
    private static final long SIGNATURE = 0x8950_4e47_0d0a_1a0aL;
    private static final int HEADER_BYTES = 13;
    private static final byte BITS = 8;
    private static final byte TRUECOLOUR = 2;

    private Png() {}

    /** Writes one, and leaves the stream open. */
    public static void write(Picture picture, OutputStream target) throws IOException {
        DataOutputStream out = new DataOutputStream(target);
        out.writeLong(SIGNATURE);
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
        header.putInt(picture.width()).putInt(picture.height()).put(BITS).put(TRUECOLOUR);
        chunk(out, "IHDR", header.array());
        chunk(out, "IDAT", deflated(picture));
        chunk(out, "IEND", new byte[0]);
        out.flush();
    }

    /** Each row starts with its filter, 0: screens have flat colours, which need none. */
    private static byte[] deflated(Picture picture) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (OutputStream out = new DeflaterOutputStream(bytes)) {
            byte[] row = new byte[1 + 3 * picture.width()];
            for (int y = 0; y < picture.height(); y++) {
                for (int x = 0; x < picture.width(); x++) {
                    int pixel = picture.pixels()[y * picture.width() + x];
                    row[1 + 3 * x] = (byte) (pixel >> 16);
                    row[2 + 3 * x] = (byte) (pixel >> 8);
                    row[3 + 3 * x] = (byte) pixel;
                }
                out.write(row);
            }
        }
        return bytes.toByteArray();
    }

    private static void chunk(DataOutputStream out, String type, byte[] data) throws IOException {
        byte[] name = type.getBytes(StandardCharsets.US_ASCII);
        CRC32 crc = new CRC32();
        crc.update(name);
        crc.update(data);
        out.writeInt(data.length);
        out.write(name);
        out.write(data);
        out.writeInt((int) crc.getValue());
    }
}
