package io.queztl.e2e.support;

import java.awt.image.BufferedImage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.imageio.ImageIO;

/**
 * Reads the text in a picture of Linux's text console. It learns the font from the first row, where
 * {@link #PREPARE} has printed the alphabet.
 */
public final class ScreenText {
    private static final String ALPHABET =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    /** A line for the guest's shell. */
    public static final String PREPARE =
            "printf '\\033[H\\033[2J%s\\n' >/dev/tty1".formatted(ALPHABET);

    private static final int WIDTH = 8;
    private static final int HEIGHT = 16;

    private ScreenText() {}

    public static BufferedImage picture(byte[] png) throws IOException {
        return ImageIO.read(new ByteArrayInputStream(png));
    }

    /** Returns the rows after the first, stripped; what is not in the alphabet is a space. */
    public static List<String> rows(byte[] png) throws IOException {
        BufferedImage picture = picture(png);
        Map<BitSet, Character> font = new HashMap<>();
        for (int i = 0; i < ALPHABET.length(); i++) {
            font.put(cell(picture, i, 0), ALPHABET.charAt(i));
        }
        font.remove(new BitSet());
        List<String> rows = new ArrayList<>();
        for (int row = 1; row < picture.getHeight() / HEIGHT; row++) {
            StringBuilder text = new StringBuilder();
            for (int column = 0; column < picture.getWidth() / WIDTH; column++) {
                text.append(font.getOrDefault(cell(picture, column, row), ' '));
            }
            rows.add(text.toString().strip());
        }
        return rows;
    }

    private static BitSet cell(BufferedImage picture, int column, int row) {
        BitSet lit = new BitSet();
        for (int i = 0; i < WIDTH * HEIGHT; i++) {
            lit.set(
                    i,
                    (picture.getRGB(column * WIDTH + i % WIDTH, row * HEIGHT + i / WIDTH)
                                    & 0xff_ffff)
                            != 0);
        }
        return lit;
    }
}
