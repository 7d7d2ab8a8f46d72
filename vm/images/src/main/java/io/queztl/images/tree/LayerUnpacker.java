package io.queztl.images.tree;

import io.queztl.images.compress.CopyingInputStream;
import io.queztl.linux.DataMap;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;

/** Writes an {@link UnpackedLayer} in one pass over an archive. Long runs of zeroes are holes. */
public final class LayerUnpacker {
    private static final int CHUNK = 1 << 18;
    private static final byte[] ZEROES = new byte[CHUNK];

    private final FileChannel out;
    private final Room room;
    private final DataMap written = new DataMap();

    /** What the file gets from {@link #start} on; zero beyond {@link #filled}. */
    private final byte[] buffer = new byte[CHUNK];

    private long start;
    private int filled;

    /** Guards the host's disk. */
    @FunctionalInterface
    public interface Room {
        /** Fails unless so many more bytes may be written. */
        void require(long bytes) throws IOException;
    }

    private LayerUnpacker(FileChannel out, Room room) {
        this.out = out;
        this.room = room;
    }

    /**
     * Reads an uncompressed archive to the end of its stream. Its paths are not checked.
     *
     * @param file a new file; the caller deletes it after a failure
     * @return what was written, for the caller to store
     */
    public static DataMap unpack(InputStream archive, Path file, Room room) throws IOException {
        Path skeleton = Path.of(file + ".skeleton");
        try (FileChannel out =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            LayerUnpacker unpacker = new LayerUnpacker(out, room);
            unpacker.unpack(archive, skeleton);
            return unpacker.written;
        } finally {
            Files.deleteIfExists(skeleton);
        }
    }

    private void unpack(InputStream archive, Path skeleton) throws IOException {
        UnpackedLayer.Places places =
                new UnpackedLayer.Places(UnpackedLayer.MAX_BYTES) {
                    @Override
                    void file(String path, FileNode node, long offset, SparseMap map)
                            throws IOException {
                        long[] pieces = map.pieces();
                        for (int i = 0; i < pieces.length; i += 2) {
                            put(offset + pieces[i], archive, pieces[i + 1]);
                        }
                    }
                };
        try (Deflater deflater = new Deflater(Deflater.BEST_SPEED);
                OutputStream copy = compressed(Files.newOutputStream(skeleton), deflater)) {
            InputStream rest = new CopyingInputStream(archive, copy);
            TarReader.read(rest, places);
            rest.transferTo(OutputStream.nullOutputStream());
        }
        long length = Files.size(skeleton);
        try (InputStream in = Files.newInputStream(skeleton)) {
            put(places.span, in, length);
        }
        flush();
        write(places.span + length, UnpackedLayer.trailer(places.span, places.bytes));
    }

    private OutputStream compressed(OutputStream file, Deflater deflater) {
        return new BufferedOutputStream(
                new DeflaterOutputStream(file, deflater, CHUNK) {
                    @Override
                    public void write(byte[] bytes, int from, int length) throws IOException {
                        room.require(length);
                        super.write(bytes, from, length);
                    }
                },
                CHUNK);
    }

    /** Copies bytes of a stream to an offset, which is not before the end of the last ones. */
    private void put(long offset, InputStream in, long bytes) throws IOException {
        long end = offset + bytes;
        for (long at = offset; at < end; ) {
            if (at >= start + CHUNK) {
                flush();
                start = at & -CHUNK;
            }
            int within = (int) (at - start);
            int wanted = (int) Math.min(CHUNK - within, end - at);
            if (in.readNBytes(buffer, within, wanted) < wanted) {
                throw new IOException("it ends in the middle of a file");
            }
            filled = within + wanted;
            at += wanted;
        }
    }

    private void flush() throws IOException {
        if (!Arrays.equals(buffer, 0, filled, ZEROES, 0, filled)) {
            write(start, ByteBuffer.wrap(buffer, 0, filled));
            Arrays.fill(buffer, 0, filled, (byte) 0);
        }
        filled = 0;
    }

    private void write(long offset, ByteBuffer bytes) throws IOException {
        room.require(bytes.remaining());
        written.add(offset, bytes.remaining());
        while (bytes.hasRemaining()) {
            int _ = out.write(bytes, offset + bytes.position());
        }
    }
}
