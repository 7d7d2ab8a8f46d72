package io.queztl.images.tree;

import io.queztl.images.archive.TarHeader;
import io.queztl.images.compress.CopyingInputStream;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;
import java.util.zip.ZipException;

/**
 * A tar archive in a form that a disk can refer to ({@code docs/formats/image-store.md}). The
 * contents of its files begin at multiples of 4096 bytes, in the archive's order. Its
 * <i>skeleton</i> is the rest of the archive: headers, padding and end. Reading the skeleton as an
 * archive gives the files and their places, and merging the two gives the archive back.
 *
 * <pre>
 *   │ contents … │ skeleton, compressed │ trailer │
 * </pre>
 */
public final class UnpackedLayer implements Closeable {
    /** The alignment of contents. */
    public static final int BLOCK = 4096;

    /** The most that the contents of one or all layers may take. */
    public static final long MAX_BYTES = 128L << 30;

    /** "QZLAYER" and the version. */
    private static final long MAGIC = 0x515a_4c41_5945_5201L;

    private static final int TRAILER_BYTES = 3 * Long.BYTES + Integer.BYTES;
    private static final int MAX_HEADERS = 1 << 23;
    private static final int CHUNK = 1 << 16;

    private final Path file;
    private final FileChannel channel;
    private final long span;
    private final long bytes;

    private UnpackedLayer(Path file, FileChannel channel) throws IOException {
        this.file = file;
        this.channel = channel;
        ByteBuffer trailer = ByteBuffer.allocate(TRAILER_BYTES);
        long end = channel.size() - TRAILER_BYTES;
        if (end > 0) {
            read(end, trailer);
        }
        span = trailer.getLong(Long.BYTES);
        bytes = trailer.getLong(2 * Long.BYTES);
        if (!trailer.clear().equals(trailer(span, bytes)) || span < 0 || span >= end) {
            throw new IOException("its file is damaged, or of another version");
        }
    }

    /** Opens a file that {@link LayerUnpacker} has written. */
    public static UnpackedLayer open(Path file) throws IOException {
        FileChannel channel = FileChannel.open(file);
        try {
            return new UnpackedLayer(file, channel);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    static ByteBuffer trailer(long span, long bytes) {
        ByteBuffer out = ByteBuffer.allocate(TRAILER_BYTES);
        out.putLong(MAGIC).putLong(span).putLong(bytes);
        CRC32C sum = new CRC32C();
        sum.update(out.array(), 0, out.position());
        return out.putInt((int) sum.getValue()).flip();
    }

    /** The bytes that the contents take with their alignment. */
    public long span() {
        return span;
    }

    /** The total size of the files. */
    public long bytes() {
        return bytes;
    }

    /** Gives the files of an archive their places, one after the other. */
    abstract static class Places implements TarReader.Entries {
        private final long limit;
        private int headers;
        long span;
        long bytes;

        Places(long limit) {
            this.limit = limit;
        }

        /** Takes a file whose contents begin at an offset; the map says which the archive has. */
        abstract void file(String path, FileNode node, long offset, SparseMap map)
                throws IOException;

        @Override
        public final void check(TarHeader header) throws IOException {
            if (++headers > MAX_HEADERS) {
                throw new IOException("it has more files than are allowed");
            }
        }

        @Override
        public final void file(String path, FileNode node, InputStream in, long size)
                throws IOException {
            sparse(path, node, in, new SparseMap(size, new long[] {0, size}));
        }

        @Override
        public final void sparse(String path, FileNode node, InputStream in, SparseMap map)
                throws IOException {
            if (map.size() > limit - span) {
                throw new Spool.FullException(limit);
            }
            long offset = span;
            span += map.size() + BLOCK - 1 & -BLOCK;
            bytes += map.size();
            file(path, node, offset, map);
        }

        @Override
        public void add(String path, FileNode node) throws IOException {}

        @Override
        public void link(String path, String existing) throws IOException {}
    }

    /**
     * Adds the files to a tree as its next layer, without reading their contents.
     *
     * @param start is added to the offsets of the contents
     */
    public void addTo(FileTree tree, long start) throws IOException {
        tree.nextLayer();
        replay(
                OutputStream.nullOutputStream(),
                new Places(span) {
                    @Override
                    void file(String path, FileNode node, long offset, SparseMap map)
                            throws IOException {
                        tree.add(path, node.holding(start + offset, map.size()));
                    }

                    @Override
                    public void add(String path, FileNode node) throws IOException {
                        tree.add(path, node);
                    }

                    @Override
                    public void link(String path, String existing) throws IOException {
                        tree.link(path, existing);
                    }
                });
    }

    /** Writes the archive that was unpacked, byte for byte. */
    public void writeArchive(OutputStream out) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK);
        replay(
                out,
                new Places(span) {
                    @Override
                    void file(String path, FileNode node, long offset, SparseMap map)
                            throws IOException {
                        long[] pieces = map.pieces();
                        for (int i = 0; i < pieces.length; i += 2) {
                            long end = offset + pieces[i] + pieces[i + 1];
                            for (long at = offset + pieces[i]; at < end; at += CHUNK) {
                                read(at, chunk.clear().limit((int) Math.min(CHUNK, end - at)));
                                out.write(chunk.array(), 0, chunk.limit());
                            }
                        }
                    }
                });
    }

    private void replay(OutputStream copy, Places places) throws IOException {
        try (FileInputStream raw = new FileInputStream(file.toFile());
                Inflater inflater = new Inflater()) {
            raw.getChannel().position(span);
            InputStream skeleton =
                    new CopyingInputStream(
                            new BufferedInputStream(
                                    new InflaterInputStream(raw, inflater, CHUNK), CHUNK),
                            copy);
            TarReader.read(skeleton, places);
            skeleton.transferTo(OutputStream.nullOutputStream());
        } catch (ZipException | EOFException e) {
            throw new IOException("its file is damaged", e);
        }
    }

    private void read(long offset, ByteBuffer target) throws IOException {
        while (target.hasRemaining()) {
            if (channel.read(target, offset + target.position()) < 0) {
                throw new IOException("its file is truncated");
            }
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
