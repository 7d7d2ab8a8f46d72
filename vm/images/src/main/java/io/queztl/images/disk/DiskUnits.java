package io.queztl.images.disk;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;

/** A selection of the units of a disk or file whose content does not change while they are read. */
public interface DiskUnits extends Closeable {
    /** Bytes of a unit. */
    int UNIT = MigratableImage.UNIT;

    /** Returns the size of the whole disk, in bytes. */
    long size();

    /** Returns the selected units. After a disk has shrunk, some may lie beyond its end. */
    BitSet units() throws IOException;

    /**
     * Reads a selected unit, once. What lies beyond the disk's end reads as zeros.
     *
     * @param target of {@link #UNIT} bytes
     * @return false if the unit is all zeros; the target's content is then undefined
     */
    boolean read(int unit, byte[] target) throws IOException;

    /** Like {@link #read(int, byte[])}, from the first {@code size} bytes of an image. */
    static boolean read(DiskImage image, long size, int unit, byte[] target) throws IOException {
        long offset = (long) unit * UNIT;
        int length = Math.clamp(size - offset, 0, UNIT);
        if (length == 0 || image.zeroRun(offset, length) == length) {
            return false;
        }
        MemorySegment bytes = MemorySegment.ofArray(target);
        image.read(offset, bytes.asSlice(0, length));
        Arrays.fill(target, length, UNIT, (byte) 0);
        return MemorySegment.mismatch(bytes, 0, UNIT, OldContent.ZEROES, 0, UNIT) >= 0;
    }
}
