package io.queztl.images.tree;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * The bytes of a {@link FileTree}'s files, one after the other in a private file without a name.
 */
public final class Spool implements AutoCloseable {
    private static final int CHUNK = 1 << 18;

    /** More was to be added than is allowed. */
    public static final class FullException extends IOException {
        private static final long serialVersionUID = 1L;

        FullException(long limit) {
            super("its files exceed the limit of %d MiB".formatted(limit >> 20));
        }
    }

    private final FileChannel channel;
    private final long limit;
    private long length;

    private Spool(FileChannel channel, long limit) {
        this.channel = channel;
        this.limit = limit;
    }

    /**
     * An empty one in a folder.
     *
     * @param limit the most bytes it takes
     */
    public static Spool in(Path folder, long limit) throws IOException {
        Path file =
                Files.createTempFile(
                        folder,
                        ".spool",
                        "",
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rw-------")));
        return new Spool(
                FileChannel.open(
                        file,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE),
                limit);
    }

    /** Bytes in it. */
    public long length() {
        return length;
    }

    /**
     * Adds what a stream has.
     *
     * @param bytes how many
     * @return where they start
     * @throws IOException if the stream ends before, or the limit is reached
     */
    public long add(InputStream in, long bytes) throws IOException {
        long start = reserve(bytes);
        copy(in, start, bytes);
        return start;
    }

    /** Adds a sparse file, of whose data a stream has the pieces; the rest takes no room. */
    long add(InputStream in, SparseMap map) throws IOException {
        long start = reserve(map.size());
        long[] pieces = map.pieces();
        for (int i = 0; i < pieces.length; i += 2) {
            copy(in, start + pieces[i], pieces[i + 1]);
        }
        if (length > channel.size()) {
            write(ByteBuffer.allocate(1), length - 1);
        }
        return start;
    }

    private long reserve(long bytes) throws IOException {
        if (bytes > limit - length) {
            throw new FullException(limit);
        }
        long start = length;
        length += bytes;
        return start;
    }

    private void copy(InputStream in, long to, long bytes) throws IOException {
        byte[] chunk = new byte[(int) Math.min(CHUNK, Math.max(bytes, 1))];
        for (long left = bytes; left > 0; ) {
            int n = in.readNBytes(chunk, 0, (int) Math.min(chunk.length, left));
            if (n == 0) {
                throw new IOException("it ends in the middle of a file");
            }
            write(ByteBuffer.wrap(chunk, 0, n), to + bytes - left);
            left -= n;
        }
    }

    private void write(ByteBuffer bytes, long to) throws IOException {
        long at = to;
        while (bytes.hasRemaining()) {
            at += channel.write(bytes, at);
        }
    }

    /** Forgets all of them. */
    public void clear() throws IOException {
        channel.truncate(0);
        length = 0;
    }

    /** Writes some of the bytes. */
    public void copy(long offset, long bytes, OutputStream out) throws IOException {
        byte[] chunk = new byte[(int) Math.min(CHUNK, Math.max(bytes, 1))];
        for (long left = bytes; left > 0; ) {
            int n = (int) Math.min(chunk.length, left);
            read(offset + bytes - left, ByteBuffer.wrap(chunk, 0, n));
            out.write(chunk, 0, n);
            left -= n;
        }
    }

    /** Some of the bytes, as a stream. */
    public InputStream open(long offset, long bytes) {
        return new InputStream() {
            private long at = offset;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] target, int start, int length) throws IOException {
                int n = (int) Math.min(length, offset + bytes - at);
                if (n == 0) {
                    return length == 0 ? 0 : -1;
                }
                Spool.this.read(at, ByteBuffer.wrap(target, start, n));
                at += n;
                return n;
            }
        };
    }

    /** Fills the buffer with the bytes from the offset on. */
    public void read(long offset, ByteBuffer target) throws IOException {
        long at = offset;
        while (target.hasRemaining()) {
            int n = channel.read(target, at);
            if (n < 0) {
                throw new IOException("the spool file was truncated");
            }
            at += n;
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
