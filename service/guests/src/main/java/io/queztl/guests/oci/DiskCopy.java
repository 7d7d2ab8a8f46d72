package io.queztl.guests.oci;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DataMap;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.IntConsumer;

/** Copies a disk to a zero-filled one, skipping zeroes so that the target stays sparse. */
public final class DiskCopy {
    private static final int CHUNK = 1 << 20;
    private static final int PIECE = 4096;
    private static final byte[] ZEROES = new byte[PIECE];

    private DiskCopy() {}

    /**
     * Copies the whole disk.
     *
     * @param percent receives each percentage of progress once
     */
    public static void copy(DiskImage source, DiskImage target, IntConsumer percent)
            throws IOException {
        copy(source, target, percent, new DataMap());
    }

    private static void copy(
            DiskImage source, DiskImage target, IntConsumer percent, DataMap written)
            throws IOException {
        byte[] buffer = new byte[CHUNK];
        MemorySegment segment = MemorySegment.ofArray(buffer);
        long size = source.size();
        int shown = -1;
        for (long at = 0; at < size; ) {
            long zeroes = source.zeroRun(at, size - at);
            at += zeroes;
            int n = (int) Math.min(CHUNK - at % CHUNK, size - at);
            source.read(at, segment.asSlice(0, n));
            writeNonZero(target, at, buffer, n, written);
            at += n;
            int done = size == 0 ? 100 : (int) (at / (size / 100.0));
            if (done != shown) {
                percent.accept(done);
                shown = done;
            }
        }
    }

    private static void writeNonZero(
            DiskImage target, long at, byte[] buffer, int n, DataMap written) throws IOException {
        int start = -1;
        for (int i = 0; i < n; i += PIECE) {
            int end = Math.min(i + PIECE, n);
            boolean zero = Arrays.equals(buffer, i, end, ZEROES, 0, end - i);
            if (!zero) {
                written.add(at + i, end - i);
            }
            if (zero && start >= 0) {
                target.write(at + start, MemorySegment.ofArray(buffer).asSlice(start, i - start));
                start = -1;
            } else if (!zero && start < 0) {
                start = i;
            }
        }
        if (start >= 0) {
            target.write(at + start, MemorySegment.ofArray(buffer).asSlice(start, n - start));
        }
    }

    /** Copies a disk to a new raw file that is never changed. */
    static void toRaw(DiskImage source, Path raw) throws IOException {
        toRaw(source, raw, source.size());
    }

    /** The same for a file of a size in bytes, at least that of the disk. */
    public static void toRaw(DiskImage source, Path raw, long size) throws IOException {
        Images.createRaw(raw, size);
        DataMap written = new DataMap();
        try (DiskImage to = Images.open(raw, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            copy(source, to, percent -> {}, written);
            to.flush();
        }
        written.store(raw);
    }
}
