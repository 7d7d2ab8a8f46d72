package io.queztl.images.ext4;

import io.queztl.images.tree.Spool;
import io.queztl.linux.DataMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/** Puts a file system into a sparse file, with the contents from a spool. */
final class RawOutput implements Ext4Output {
    private static final int COPY_BYTES = 1 << 20;
    private static final ByteBuffer ZEROES = ByteBuffer.allocate(COPY_BYTES).asReadOnlyBuffer();

    final DataMap written = new DataMap();

    private final Spool spool;
    private final FileChannel out;
    private final long start;

    /**
     * @param start where the file system begins in the file
     * @param bytes its size
     */
    RawOutput(Spool spool, FileChannel out, long start, long bytes) throws IOException {
        this.spool = spool;
        this.out = out;
        this.start = start;
        // The last byte first: the file has its size, and all between is a hole.
        write(bytes - 1, ByteBuffer.wrap(new byte[1]));
    }

    @Override
    public void write(long offset, ByteBuffer bytes) throws IOException {
        long at = start + offset;
        written.add(at, bytes.remaining());
        while (bytes.hasRemaining()) {
            at += out.write(bytes, at);
        }
    }

    @Override
    public void content(long offset, long bytes, long from) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(COPY_BYTES, bytes));
        for (long done = 0; done < bytes; ) {
            chunk.clear().limit((int) Math.min(chunk.capacity(), bytes - done));
            spool.read(from + done, chunk);
            chunk.flip();
            int n = chunk.remaining();
            // What is zero the new file is anyway, without taking room on the host.
            if (chunk.mismatch(ZEROES.slice(0, n)) >= 0) {
                write(offset + done, chunk);
            }
            done += n;
        }
    }
}
