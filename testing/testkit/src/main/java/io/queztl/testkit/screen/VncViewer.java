package io.queztl.testkit.screen;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.util.BitSet;
import java.util.stream.IntStream;
import java.util.zip.DataFormatException;
import java.util.zip.Inflater;

/** A small VNC viewer for tests: RFB 3.8 without a password, in the server's pixel format. */
public final class VncViewer implements AutoCloseable {
    /** The encoding with zlib. */
    public static final int ZRLE = 16;

    /** The viewer draws the cursor. */
    public static final int CURSOR = -239;

    /** The viewer follows the screen's size. */
    public static final int SIZE = -223;

    /** It can also ask for a size. */
    public static final int EXTENDED_SIZE = -308;

    private static final int TILE = 64;

    private final DataInputStream in;
    private final DataOutputStream out;
    private final Inflater inflater = new Inflater();
    private int width;
    private int height;
    private int[] pixels = {};
    private int cursorPixels;

    /** Takes over a connection, and announces encodings beside the raw one. */
    public VncViewer(SocketChannel channel, int... encodings) throws IOException {
        in = new DataInputStream(new BufferedInputStream(Channels.newInputStream(channel)));
        out = new DataOutputStream(Channels.newOutputStream(channel));
        out.write(in.readNBytes(12));
        in.skipNBytes(in.readUnsignedByte());
        out.writeByte(1);
        if (in.readInt() != 0) {
            throw new IOException("the server has refused the viewer");
        }
        out.writeByte(1);
        resized(in.readUnsignedShort(), in.readUnsignedShort());
        in.skipNBytes(16);
        in.skipNBytes(in.readInt());
        ByteBuffer list =
                message(2, 4 + 4 * encodings.length)
                        .put((byte) 0)
                        .putShort((short) encodings.length);
        list.asIntBuffer().put(encodings);
        out.write(list.array());
    }

    private static ByteBuffer message(int type, int bytes) {
        return ByteBuffer.allocate(bytes).put((byte) type);
    }

    private void resized(int newWidth, int newHeight) {
        if (newWidth != width || newHeight != height) {
            width = newWidth;
            height = newHeight;
            pixels = new int[width * height];
        }
    }

    /** The width of its picture. */
    public int width() {
        return width;
    }

    /** Its picture as {@code 0xRRGGBB}, row by row. */
    public int[] pixels() {
        return pixels;
    }

    /** How many pixels the cursor's mask shows. */
    public int cursorPixels() {
        return cursorPixels;
    }

    /** Presses or releases a key. */
    public void key(int keysym, boolean down) throws IOException {
        out.write(
                message(4, 8)
                        .put((byte) (down ? 1 : 0))
                        .putShort((short) 0)
                        .putInt(keysym)
                        .array());
    }

    /** Types ASCII text, and Enter. */
    public void typeLine(String text) throws IOException {
        for (int keysym : IntStream.concat(text.chars(), IntStream.of(0xff0d)).toArray()) {
            key(keysym, true);
            key(keysym, false);
        }
    }

    /** Moves the pointer, with a mask of the buttons that are down. */
    public void pointer(int buttons, int x, int y) throws IOException {
        out.write(
                message(5, 6).put((byte) buttons).putShort((short) x).putShort((short) y).array());
    }

    /** Asks for another size of the screen. */
    public void askForSize(int newWidth, int newHeight) throws IOException {
        int size = newWidth << 16 | newHeight;
        out.write(
                message(251, 24).put((byte) 0).putInt(size).put((byte) 1).putInt(16, size).array());
    }

    /** Waits for the next changes, and returns how many pixels have come. */
    public int update() throws IOException {
        out.write(message(3, 10).put((byte) 1).putInt(0).putInt(width << 16 | height).array());
        in.skipNBytes(2);
        int received = 0;
        for (int left = in.readUnsignedShort(); left > 0; left--) {
            int x = in.readUnsignedShort();
            int y = in.readUnsignedShort();
            int w = in.readUnsignedShort();
            int h = in.readUnsignedShort();
            int encoding = in.readInt();
            switch (encoding) {
                case 0 -> raw(x, y, w, h);
                case ZRLE -> zrle(x, y, w, h);
                case CURSOR -> {
                    in.skipNBytes(4L * w * h);
                    cursorPixels = BitSet.valueOf(in.readNBytes((w + 7) / 8 * h)).cardinality();
                }
                case SIZE -> resized(w, h);
                case EXTENDED_SIZE -> {
                    int screens = in.readInt() >>> 24;
                    if (in.readInt() == 0) {
                        throw new IOException("a screen with the id 0, which LibVNCClient ignores");
                    }
                    in.skipNBytes(16L * screens - Integer.BYTES);
                    resized(w, h);
                }
                default -> throw new IOException("unknown encoding " + encoding);
            }
            received += encoding >= 0 ? w * h : 0;
        }
        return received;
    }

    private void raw(int x, int y, int w, int h) throws IOException {
        for (int i = 0; i < w * h; i++) {
            pixels[(y + i / w) * width + x + i % w] = Integer.reverseBytes(in.readInt());
        }
    }

    private void zrle(int x, int y, int w, int h) throws IOException {
        inflater.setInput(in.readNBytes(in.readInt()));
        ByteBuffer data = ByteBuffer.allocate(5 * w * h + 1);
        try {
            inflater.inflate(data);
        } catch (DataFormatException e) {
            throw new IOException(e);
        }
        data.flip();
        for (int top = y; top < y + h; top += TILE) {
            for (int left = x; left < x + w; left += TILE) {
                tile(data, left, top, Math.min(TILE, x + w - left), Math.min(TILE, y + h - top));
            }
        }
    }

    /** Raw (0), solid (1) or plain runs. */
    private void tile(ByteBuffer data, int x, int y, int w, int h) {
        int kind = data.get();
        int done = 0;
        while (done < w * h) {
            int rgb = data.get() & 255 | (data.get() & 255) << 8 | (data.get() & 255) << 16;
            int run = kind == 1 ? w * h : 1;
            int more = kind < 0 ? 255 : 0;
            while (more == 255) {
                more = data.get() & 255;
                run += more;
            }
            for (; run > 0; run--, done++) {
                pixels[(y + done / w) * width + x + done % w] = rgb;
            }
        }
    }

    @Override
    public void close() throws IOException {
        inflater.end();
        in.close();
    }
}
