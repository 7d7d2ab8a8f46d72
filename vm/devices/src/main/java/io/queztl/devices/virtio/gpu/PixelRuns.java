package io.queztl.devices.virtio.gpu;

import io.queztl.machine.state.Bytes;
import java.nio.ByteBuffer;
import java.nio.IntBuffer;
import java.util.Arrays;

/**
 * Pixels in a state record. The VM is paused while they are packed, so this is much quicker than
 * zlib. All numbers have 32 bits and are little-endian: a positive count is followed by that many
 * pixels, and a negative one by the one pixel that is repeated.
 */
final class PixelRuns {
    /** A shorter run would not make up for its count and that of the pixels after it. */
    private static final int SHORTEST = 3;

    private PixelRuns() {}

    static Bytes pack(int[] pixels) {
        ByteBuffer bytes = Request.fields((pixels.length + 1) * Integer.BYTES);
        IntBuffer out = bytes.asIntBuffer();
        int single = 0;
        int start = 0;
        while (start < pixels.length) {
            int end = start + 1;
            while (end < pixels.length && pixels[end] == pixels[start]) {
                end++;
            }
            if (end - start >= SHORTEST) {
                putSingles(out, pixels, single, start);
                out.put(start - end).put(pixels[start]);
                single = end;
            }
            start = end;
        }
        putSingles(out, pixels, single, pixels.length);
        return Bytes.of(Arrays.copyOf(bytes.array(), out.position() * Integer.BYTES));
    }

    private static void putSingles(IntBuffer out, int[] pixels, int start, int end) {
        if (end > start) {
            out.put(end - start).put(pixels, start, end - start);
        }
    }

    /**
     * Fills an array.
     *
     * @throws IllegalArgumentException unless there are exactly that many pixels
     */
    static void unpack(Bytes packed, int[] pixels) {
        IntBuffer in = packed.buffer().asIntBuffer();
        int done = 0;
        while (in.remaining() > 1) {
            int count = in.get();
            if (Math.abs((long) count) > pixels.length - done || count > in.remaining()) {
                throw new IllegalArgumentException("a run beyond the end of a picture");
            }
            if (count < 0) {
                Arrays.fill(pixels, done, done - count, in.get());
            } else {
                in.get(pixels, done, count);
            }
            done += Math.abs(count);
        }
        if (done != pixels.length) {
            throw new IllegalArgumentException("a picture lacks pixels");
        }
    }
}
