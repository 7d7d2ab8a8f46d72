package io.queztl.devices.virtio.gpu;

/** The order of a pixel's bytes in guest memory. A is alpha, or unused. */
enum PixelOrder {
    BGRA,
    ARGB,
    RGBA,
    ABGR;

    /** Returns that of a format of VirtIO 1.2, 5.7.6.8. */
    static PixelOrder of(int format) throws GpuException {
        return switch (format) {
            case 1, 2 -> BGRA;
            case 3, 4 -> ARGB;
            case 67, 134 -> RGBA;
            case 68, 121 -> ABGR;
            default -> throw GpuException.invalid("unknown pixel format " + format);
        };
    }

    /** Converts pixels that were read as little-endian numbers into those of a picture. */
    void convert(int[] pixels, int start, int count) {
        for (int i = start; this != BGRA && i < start + count; i++) {
            int pixel = this == ABGR ? pixels[i] : Integer.reverseBytes(pixels[i]);
            pixels[i] = this == ARGB ? pixel : Integer.rotateRight(pixel, 8);
        }
    }
}
