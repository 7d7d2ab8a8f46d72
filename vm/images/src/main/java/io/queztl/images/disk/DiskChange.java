package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;

/**
 * One change to one of a machine's disks.
 *
 * @param disk a number that the disk keeps while it is attached, also in a migration
 * @param length for {@link Kind#RESIZE} the new size
 * @param data empty except for {@link Kind#WRITE}; not changed afterwards
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record DiskChange(int disk, Kind kind, long offset, long length, byte[] data) {
    /** The most data of one change. */
    public static final int MAX_BYTES = 256 << 10;

    /** The order is part of the format of journals. */
    public enum Kind {
        WRITE,
        ZEROES,
        /** Zeros whose space may be given back. */
        UNMAP,
        DISCARD,
        RESIZE
    }

    /** Makes the change to an image. */
    public void applyTo(DiskImage image) throws IOException {
        switch (kind) {
            case WRITE -> image.write(offset, MemorySegment.ofArray(data));
            case ZEROES, UNMAP -> image.writeZeroes(offset, length, kind == Kind.UNMAP);
            case DISCARD -> image.discard(offset, length);
            case RESIZE -> image.resize(length);
        }
    }
}
