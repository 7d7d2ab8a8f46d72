package io.queztl.images.ext4;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Receives a file system from {@link Ext4Writer}. Offsets on the disk are multiples of 4096, no
 * block is given twice, and what is not given is zero.
 */
public interface Ext4Output {
    /** Takes tables, directories and other metadata. */
    void write(long offset, ByteBuffer bytes) throws IOException;

    /**
     * Takes a piece of a regular file.
     *
     * @param from where it is among the contents of the tree's files
     */
    void content(long offset, long bytes, long from) throws IOException;
}
