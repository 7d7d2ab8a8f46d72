package io.queztl.store.snapshot;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A tar archive of sparse files, in GNU's format 1.0 for them (GNU tar manual, "Storing Sparse
 * Files"): a pax header with name and size, then a map of the pieces, then the pieces.
 */
final class ArchiveWriter {
    static final int BLOCK = 512;
    static final String NAME = "GNU.sparse.name";
    static final String SIZE = "GNU.sparse.realsize";

    /** A shorter run of zeros costs less than another piece. */
    private static final long MIN_HOLE = 64 << 10;

    private static final int CHUNK = 1 << 20;

    private final OutputStream out;

    ArchiveWriter(OutputStream out) {
        this.out = out;
    }

    /** A part of a file that is not all zeros. */
    private record Piece(long start, long end) {}

    /** Adds a file, by its name without a folder. */
    void add(Path path) throws IOException {
        String name = path.getFileName().toString();
        try (HostFile file = HostFile.open(path.toString(), true);
                FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            long size = file.length();
            List<Piece> pieces = pieces(file, size);
            StringBuilder map = new StringBuilder(pieces.size() + "\n");
            long stored = 0;
            for (Piece piece : pieces) {
                long bytes = piece.end() - piece.start();
                map.append(piece.start()).append('\n').append(bytes).append('\n');
                stored += bytes;
            }
            byte[] start = blocks(map.toString());
            byte[] extended =
                    (record("GNU.sparse.major", "1")
                                    + record("GNU.sparse.minor", "0")
                                    + record(NAME, name)
                                    + record(SIZE, String.valueOf(size)))
                            .getBytes(US_ASCII);
            header("PaxHeaders.0/" + name, 'x', extended.length);
            out.write(Arrays.copyOf(extended, (extended.length + BLOCK - 1) / BLOCK * BLOCK));
            header("GNUSparseFile.0/" + name, '0', start.length + stored);
            out.write(start);
            for (Piece piece : pieces) {
                copy(channel, piece);
            }
            out.write(new byte[(int) (-stored & BLOCK - 1)]);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Ends the archive; the stream stays open. */
    void end() throws IOException {
        out.write(new byte[2 * BLOCK]);
    }

    private static List<Piece> pieces(HostFile file, long size) {
        List<Piece> pieces = new ArrayList<>();
        SparseCopy.read(
                file,
                0,
                size,
                (position, pages) -> {
                    long start = position;
                    if (!pieces.isEmpty() && position - pieces.getLast().end() < MIN_HOLE) {
                        start = pieces.removeLast().start();
                    }
                    pieces.add(new Piece(start, position + pages.byteSize()));
                });
        if (pieces.isEmpty() || pieces.getLast().end() < size) {
            // Gives tar the length of the file.
            pieces.add(new Piece(size, size));
        }
        return pieces;
    }

    private void copy(FileChannel channel, Piece piece) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(CHUNK, piece.end() - piece.start()));
        for (long at = piece.start(); at < piece.end(); ) {
            chunk.clear().limit((int) Math.min(chunk.capacity(), piece.end() - at));
            int n = channel.read(chunk, at);
            if (n <= 0) {
                throw new IOException("a file has become shorter");
            }
            out.write(chunk.array(), 0, n);
            at += n;
        }
    }

    private static byte[] blocks(String text) {
        byte[] bytes = text.getBytes(US_ASCII);
        return Arrays.copyOf(bytes, (bytes.length + BLOCK - 1) / BLOCK * BLOCK);
    }

    /** A record of a pax header: its own length comes first. */
    private static String record(String key, String value) {
        int rest = key.length() + value.length() + 3;
        int length = rest + String.valueOf(rest).length();
        length = rest + String.valueOf(length).length();
        return "%d %s=%s\n".formatted(length, key, value);
    }

    private void header(String name, char type, long bytes) throws IOException {
        ByteBuffer b = ByteBuffer.allocate(BLOCK);
        b.put(0, name.getBytes(US_ASCII));
        b.put(100, "0000600".getBytes(US_ASCII));
        b.put(108, "0000000".getBytes(US_ASCII));
        b.put(116, "0000000".getBytes(US_ASCII));
        if (bytes < 1L << 33) {
            b.put(124, "%011o".formatted(bytes).getBytes(US_ASCII));
        } else {
            b.put(124, (byte) 0x80).putLong(128, bytes);
        }
        b.put(136, "00000000000".getBytes(US_ASCII));
        b.put(148, "        ".getBytes(US_ASCII));
        b.put(156, (byte) type);
        b.put(257, "ustar\00000".getBytes(US_ASCII));
        int sum = 0;
        for (byte each : b.array()) {
            sum += each & 0xff;
        }
        b.put(148, "%06o\0 ".formatted(sum).getBytes(US_ASCII));
        out.write(b.array());
    }
}
