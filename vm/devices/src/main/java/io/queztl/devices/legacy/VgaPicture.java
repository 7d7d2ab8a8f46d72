package io.queztl.devices.legacy;

import io.queztl.devices.screen.Picture;
import org.jspecify.annotations.Nullable;

/** Draws one frame of a VGA: text, or graphics in 16 or 256 colours. Nothing blinks. */
final class VgaPicture {
    private static final int LEAST_SIDE = 64;
    private static final int GLYPH_BYTES = 32;

    // The CRT controller's registers
    private static final int LAST_COLUMN = 0x01, OVERFLOW = 0x07, LAST_SCAN_LINE = 0x09;
    private static final int CURSOR_TOP = 0x0a, CURSOR_BOTTOM = 0x0b, START = 0x0c, CURSOR = 0x0e;
    private static final int LAST_LINE = 0x12, STRIDE = 0x13;

    // The attribute controller's
    private static final int MODE = 0x10, ENABLED_PLANES = 0x12, COLOUR_SELECT = 0x14;

    private final VgaRegisters registers;
    private final int[] words;
    private final int[] palette = new int[16];
    private final int rowLines;

    private VgaPicture(VgaRegisters registers, int[] words) {
        this.registers = registers;
        this.words = words;
        int scan = registers.crt(LAST_SCAN_LINE);
        rowLines = ((scan & 31) + 1) << (scan >> 7);
        int select = registers.attribute(COLOUR_SELECT) << 4;
        int selected = (registers.attribute(MODE) & 0x80) != 0 ? 0xf0 : 0xc0;
        for (int i = 0; i < palette.length; i++) {
            int entry = registers.attribute(i & registers.attribute(ENABLED_PLANES));
            palette[i] = registers.colour((entry & ~selected) | (select & selected));
        }
    }

    /** Returns null while the registers describe no picture. */
    static @Nullable Picture of(VgaRegisters registers, int[] words) {
        boolean text = (registers.graphics(6) & 1) == 0;
        int cell = text && (registers.sequencer(1) & 1) == 0 ? 9 : 8;
        int width = (registers.crt(LAST_COLUMN) + 1) * cell;
        int overflow = registers.crt(OVERFLOW);
        int height = (registers.crt(LAST_LINE) | (overflow & 2) << 7 | (overflow & 0x40) << 3) + 1;
        if (!registers.isShowing() || width < LEAST_SIDE || height < LEAST_SIDE) {
            return null;
        }
        VgaPicture frame = new VgaPicture(registers, words);
        Picture picture = new Picture(width, height);
        for (int y = 0; y < height; y++) {
            int row = frame.address(START) + y / frame.rowLines * 2 * registers.crt(STRIDE);
            for (int x = 0; x < width; x += cell) {
                int at = y * width + x;
                if (text) {
                    frame.character(row + x / cell, y % frame.rowLines, picture.pixels(), at, cell);
                } else {
                    frame.graphics(row + x / cell, picture.pixels(), at);
                }
            }
        }
        return picture;
    }

    private int address(int register) {
        return registers.crt(register) << 8 | registers.crt(register + 1);
    }

    private int word(int address) {
        return words[address & (VgaMemory.WORDS - 1)];
    }

    /** Draws one scan line of a character. The fonts are in plane 2. */
    private void character(int address, int line, int[] pixels, int at, int width) {
        int code = word(address) & 0xff;
        int attribute = word(address) >> 8 & 0xff;
        int fonts = registers.sequencer(3);
        int font =
                (attribute & 8) != 0
                        ? (fonts >> 1 & 6) | (fonts >> 5 & 1)
                        : (fonts << 1 & 6) | (fonts >> 4 & 1);
        int bits = (word((font << 13) + code * GLYPH_BYTES + line) >> 16 & 0xff) << 1;
        if ((registers.attribute(MODE) & 4) != 0 && (code & 0xe0) == 0xc0) {
            bits |= bits >> 1 & 1; // The lines of boxes continue in the ninth column.
        }
        // Bit 5 of the top line hides the cursor.
        if (address == address(CURSOR)
                && line >= (registers.crt(CURSOR_TOP) & 63)
                && line <= (registers.crt(CURSOR_BOTTOM) & 31)) {
            bits = -1;
        }
        int back = attribute >> 4 & ((registers.attribute(MODE) & 8) != 0 ? 7 : 15);
        for (int x = 0; x < width; x++) {
            pixels[at + x] = palette[(bits >> (8 - x) & 1) != 0 ? attribute & 15 : back];
        }
    }

    /** Draws eight pixels. With 256 colours, they are four of twice the width. */
    private void graphics(int address, int[] pixels, int at) {
        int word = word(address);
        boolean bytes = (registers.graphics(5) & 0x40) != 0;
        for (int x = 0; x < 8; x++) {
            int bits = word >>> (7 - x);
            pixels[at + x] =
                    bytes
                            ? registers.colour(word >>> (x / 2 * 8) & 0xff)
                            : palette[
                                    (bits & 1)
                                            | (bits >> 7 & 2)
                                            | (bits >> 14 & 4)
                                            | (bits >> 21 & 8)];
        }
    }
}
