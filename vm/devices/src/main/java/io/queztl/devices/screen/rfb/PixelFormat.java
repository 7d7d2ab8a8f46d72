package io.queztl.devices.screen.rfb;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * How a viewer wants its pixels (RFC 6143, 7.4).
 *
 * @param bytes of a pixel: 1, 2 or 4
 * @param depth the useful bits of a pixel
 * @param mapped pixels are indexes of a colour map, which the server has to send
 */
record PixelFormat(
        int bytes,
        int depth,
        boolean bigEndian,
        boolean mapped,
        Channel red,
        Channel green,
        Channel blue) {
    /** The server's own. */
    static final PixelFormat NATIVE =
            new PixelFormat(
                    4,
                    24,
                    false,
                    false,
                    new Channel(255, 16),
                    new Channel(255, 8),
                    new Channel(255, 0));

    private static final int PADDING = 3;
    private static final int COLOURS = 256;

    /** One colour within a pixel. */
    record Channel(int max, int shift) {
        int of(int intensity) {
            return ((intensity & 255) * max + 127) / 255 << shift;
        }

        /** The intensity in a pixel, with 16 bits. */
        int in(int pixel) {
            return (pixel >> shift & max) * 0xffff / max;
        }
    }

    /** Reads one. A colour map is served as a fixed one with 3, 3 and 2 bits. */
    static PixelFormat read(DataInputStream in) throws IOException {
        int bits = in.readUnsignedByte();
        int depth = in.readUnsignedByte();
        boolean bigEndian = in.readBoolean();
        boolean trueColour = in.readBoolean();
        int[] max = {in.readUnsignedShort(), in.readUnsignedShort(), in.readUnsignedShort()};
        Channel red = new Channel(max[0], in.readUnsignedByte());
        Channel green = new Channel(max[1], in.readUnsignedByte());
        Channel blue = new Channel(max[2], in.readUnsignedByte());
        in.skipNBytes(PADDING);
        if (bits != 8 && bits != 16 && bits != 32) {
            throw new ProtocolException("pixels of %d bits".formatted(bits));
        }
        return trueColour
                ? new PixelFormat(bits / 8, depth, bigEndian, false, red, green, blue)
                : new PixelFormat(
                        bits / 8,
                        depth,
                        bigEndian,
                        true,
                        new Channel(7, 5),
                        new Channel(7, 2),
                        new Channel(3, 0));
    }

    void write(DataOutputStream out) throws IOException {
        out.writeByte(8 * bytes);
        out.writeByte(depth);
        out.writeBoolean(bigEndian);
        out.writeBoolean(!mapped);
        for (Channel channel : List.of(red, green, blue)) {
            out.writeShort(channel.max);
        }
        for (Channel channel : List.of(red, green, blue)) {
            out.writeByte(channel.shift);
        }
        out.write(new byte[PADDING]);
    }

    /** Writes the message with the colour map of a {@link #mapped} format (7.6.2). */
    void writeColourMap(DataOutputStream out) throws IOException {
        out.writeByte(RfbLayout.COLOUR_MAP);
        out.writeByte(0);
        out.writeShort(0);
        out.writeShort(COLOURS);
        for (int pixel = 0; pixel < COLOURS; pixel++) {
            for (Channel channel : List.of(red, green, blue)) {
                out.writeShort(channel.in(pixel));
            }
        }
    }

    /** Appends a pixel of a picture. */
    void put(ByteBuffer out, int rgb) {
        put(out, value(rgb), bytes);
    }

    /** Appends a pixel as ZRLE has it: without a fourth byte that no colour uses (7.7.5). */
    void putCompact(ByteBuffer out, int rgb) {
        int used = red.max << red.shift | green.max << green.shift | blue.max << blue.shift;
        boolean low = used >>> 24 == 0;
        if (bytes == 4 && depth <= 24 && !mapped && (low || (used & 255) == 0)) {
            put(out, low ? value(rgb) : value(rgb) >>> 8, 3);
        } else {
            put(out, rgb);
        }
    }

    private int value(int rgb) {
        return red.of(rgb >> 16) | green.of(rgb >> 8) | blue.of(rgb);
    }

    private void put(ByteBuffer out, int value, int count) {
        for (int i = 0; i < count; i++) {
            out.put((byte) (value >> 8 * (bigEndian ? count - 1 - i : i)));
        }
    }
}
