package io.queztl.devices.screen;

/** A rectangle of pixels, each {@code 0xAARRGGBB}, row by row. Only cursors use the alpha. */
public final class Picture {
    private final int width;
    private final int height;
    private final int[] pixels;

    /** Creates a black one. */
    public Picture(int width, int height) {
        this.width = width;
        this.height = height;
        pixels = new int[Math.multiplyExact(width, height)];
    }

    /** Pixels in a row. */
    public int width() {
        return width;
    }

    /** The number of rows. */
    public int height() {
        return height;
    }

    /** The pixels themselves, not a copy. */
    public int[] pixels() {
        return pixels;
    }

    /** All of it. */
    public Area area() {
        return Area.of(width, height);
    }

    /** Returns a copy of an area; what lies outside this picture is black. */
    public Picture copy(Area area) {
        Picture copy = new Picture(area.width(), area.height());
        Area inside = area.intersection(area());
        for (int y = inside.y(); y < inside.y() + inside.height(); y++) {
            System.arraycopy(
                    pixels,
                    y * width + inside.x(),
                    copy.pixels,
                    (y - area.y()) * copy.width + inside.x() - area.x(),
                    inside.width());
        }
        return copy;
    }

    /** Draws a picture with premultiplied alpha over this one, its corner at a position. */
    void blend(Picture above, int left, int top) {
        Area both = new Area(left, top, above.width, above.height).intersection(area());
        for (int y = both.y(); y < both.y() + both.height(); y++) {
            for (int x = both.x(); x < both.x() + both.width(); x++) {
                int source = above.pixels[(y - top) * above.width + x - left];
                pixels[y * width + x] = over(source, pixels[y * width + x]);
            }
        }
    }

    private static int over(int source, int target) {
        int through = 255 - (source >>> 24);
        int result = 0;
        for (int shift = 0; shift < 24; shift += 8) {
            int sum = (source >> shift & 255) + (target >> shift & 255) * through / 255;
            result |= Math.min(sum, 255) << shift;
        }
        return result;
    }
}
