package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The description of a monitor (VESA E-EDID 1.4): one block, whose first detailed timing is the
 * preferred size. Guests choose their mode by it.
 */
final class Edid {
    static final int BYTES = 128;

    private static final long HEADER = 0x00ff_ffff_ffff_ff00L;

    /** "QZL" in three letters of five bits, big-endian. */
    private static final byte[] MANUFACTURER = {0x47, 0x4c};

    private static final int YEAR = 2026 - 1990;

    /** Digital, 8 bits a colour, DisplayPort. */
    private static final byte INPUT = (byte) 0xa5;

    /** Gamma 2.2, then the features: sRGB, and the first timing is the native one. */
    private static final byte[] GAMMA_AND_FEATURES = {120, 0x06};

    /** The coordinates of sRGB's red, green, blue and white, in 1024ths. */
    private static final int[] SRGB = {655, 338, 307, 614, 154, 61, 320, 337};

    /** 640 by 480, 800 by 600 and 1024 by 768 at 60 Hz. */
    private static final byte[] ESTABLISHED = {0x21, 0x08, 0};

    /** More modes at 60 Hz: the width, and the ratio (0 is 16:10, 2 is 5:4, 3 is 16:9). */
    private static final int[][] STANDARD = {
        {1280, 3}, {1280, 0}, {1280, 2}, {1440, 0}, {1600, 3}, {1680, 0}, {1920, 3}, {1920, 0}
    };

    // Reduced blanking: all of it, the front porch and the pulse
    private static final int BLANK_PIXELS = 160;
    private static final int PORCH_PIXELS = 48;
    private static final int PULSE_PIXELS = 32;
    private static final int BLANK_LINES = 40;
    private static final int PORCH_LINES = 3;
    private static final int PULSE_LINES = 5;

    /** Separate digital pulses, the horizontal one positive. */
    private static final int SYNC = 0x1a;

    private static final int HERTZ = 60;
    private static final int CLOCK_UNIT = 10_000;
    private static final int DOTS_PER_INCH = 96;
    private static final int NAME = 0xfc;
    private static final int UNUSED = 0x10;

    private Edid() {}

    /**
     * Returns the block, for sizes of at most 3840 by 2400 pixels, whose clock still fits.
     *
     * @param initial stays on offer: Linux's text console cannot grow, and would otherwise fall
     *     back to a smaller mode that cuts it off
     */
    static byte[] of(Area preferred, Area initial) {
        int width = preferred.width();
        int height = preferred.height();
        ByteBuffer out = Request.fields(BYTES);
        out.putLong(HEADER).put(MANUFACTURER).putShort((short) 1).putInt(0);
        put(out, 0, YEAR, 1, 4, INPUT, millimetres(width) / 10, millimetres(height) / 10);
        out.put(GAMMA_AND_FEATURES);
        colours(out);
        out.put(ESTABLISHED);
        for (int[] mode : STANDARD) {
            put(out, mode[0] / 8 - 31, mode[1] << 6);
        }
        timing(out, width, height);
        timing(out, initial.width(), initial.height());
        put(out, 0, 0, 0, NAME, 0);
        out.put("Queztl\n      ".getBytes(StandardCharsets.US_ASCII));
        put(out, 0, 0, 0, UNUSED);
        int sum = 0;
        for (byte each : out.array()) {
            sum += each;
        }
        return out.put(BYTES - 1, (byte) -sum).array();
    }

    /** The two low bits of all coordinates, and then the high bits of each. */
    private static void colours(ByteBuffer out) {
        int low = 0;
        for (int coordinate : SRGB) {
            low = low << 2 | coordinate & 3;
        }
        put(out, low >> 8, low);
        for (int coordinate : SRGB) {
            put(out, coordinate >> 2);
        }
    }

    private static void timing(ByteBuffer out, int width, int height) {
        out.putShort(
                (short) ((width + BLANK_PIXELS) * (height + BLANK_LINES) * HERTZ / CLOCK_UNIT));
        putPair(out, width, BLANK_PIXELS);
        putPair(out, height, BLANK_LINES);
        put(out, PORCH_PIXELS, PULSE_PIXELS, PORCH_LINES << 4 | PULSE_LINES, 0);
        putPair(out, millimetres(width), millimetres(height));
        put(out, 0, 0, SYNC);
    }

    /** Two numbers of 12 bits: their low bytes, and then their high bits. */
    private static void putPair(ByteBuffer out, int first, int second) {
        put(out, first, second, first >> 8 << 4 | second >> 8);
    }

    private static int millimetres(int pixels) {
        return pixels * 254 / (10 * DOTS_PER_INCH);
    }

    private static void put(ByteBuffer out, int... bytes) {
        for (int each : bytes) {
            out.put((byte) each);
        }
    }
}
