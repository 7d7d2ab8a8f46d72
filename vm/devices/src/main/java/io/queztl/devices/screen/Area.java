package io.queztl.devices.screen;

/** A rectangle of pixels; {@code x} and {@code y} are its top left corner. */
public record Area(int x, int y, int width, int height) {
    /** No pixels. */
    public static final Area EMPTY = new Area(0, 0, 0, 0);

    /** Returns all of a picture of this size. */
    public static Area of(int width, int height) {
        return new Area(0, 0, width, height);
    }

    /** Whether it has no pixels. */
    public boolean isEmpty() {
        return width <= 0 || height <= 0;
    }

    /** Whether it lies within a picture of this size; false if a component is negative. */
    public boolean isWithin(int outerWidth, int outerHeight) {
        return (x | y | width | height) >= 0
                && (long) x + width <= outerWidth
                && (long) y + height <= outerHeight;
    }

    /** Returns the pixels that are in both. */
    public Area intersection(Area other) {
        int left = Math.max(x, other.x);
        int top = Math.max(y, other.y);
        long right = Math.min((long) x + width, (long) other.x + other.width);
        long bottom = Math.min((long) y + height, (long) other.y + other.height);
        return right <= left || bottom <= top
                ? EMPTY
                : new Area(left, top, (int) (right - left), (int) (bottom - top));
    }
}
