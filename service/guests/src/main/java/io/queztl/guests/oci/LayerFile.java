package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.images.compress.CopyingInputStream;
import io.queztl.images.compress.ParallelGzipOutputStream;
import io.queztl.images.compress.ReadAheadInputStream;
import io.queztl.images.disk.LayeredImage;
import io.queztl.images.tree.LayerUnpacker;
import io.queztl.images.tree.UnpackedLayer;
import io.queztl.linux.DataMap;
import io.queztl.vmm.boot.AnyCompression;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.DigestInputStream;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.ZipException;

/**
 * The files of a layer: its blob, a tar archive (OCI image specification, "Layer Filesystem
 * Changeset"), and the {@link UnpackedLayer} that disks refer to. The compression of a blob is
 * detected from its contents, because media types are often wrong.
 *
 * <p>An unpacked file that is known to match its name is <i>sealed</i>: its modification time is a
 * function of the name. Any write breaks the seal, and then the file is verified before its reuse.
 */
final class LayerFile {
    static final String BLOB_SUFFIX = ".layer";

    private static final int ID_DIGITS = 64;

    /** The most that our gzip adds after a whole piece, if one byte follows that. */
    private static final int GZIP_END_BYTES = 32;

    private LayerFile() {}

    /** What is known of an archive once it is unpacked. */
    record Unpacked(String diffId, long bytes) {}

    /** Returns a layer's id as a part of disks. */
    static String id(String diffId) {
        int from = diffId.indexOf(':') + 1;
        return diffId.substring(from, from + ID_DIGITS);
    }

    /** Returns where a folder has an unpacked layer. */
    static Path unpacked(Path folder, String diffId) {
        return LayeredImage.part(folder.resolve(ImageDisk.NAME), id(diffId));
    }

    /** Returns where a folder has a blob. */
    static Path blob(Path folder, String digest) {
        return folder.resolve(digest.replace(':', '-') + BLOB_SUFFIX);
    }

    /** Whether a file is named like an unpacked layer, or another part of an image's disk. */
    static boolean isPart(Path file) {
        return String.valueOf(file.getFileName()).matches("disk\\.layers\\.[0-9a-f]{64}");
    }

    private static String idOf(Path part) {
        return part.toString().substring(part.toString().length() - ID_DIGITS);
    }

    /** Whether a media type denotes a readable archive, or is unspecific. */
    static boolean isKnown(String mediaType) {
        return mediaType.isEmpty()
                || mediaType.equals("application/octet-stream")
                || mediaType.matches(".*[./-]tar([.+-].*)?") && !mediaType.endsWith("encrypted");
    }

    /** Returns a blob's {@link Layer#compression}. */
    static String compression(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            String magic = HexFormat.of().formatHex(in.readNBytes(4));
            return magic.startsWith("1f8b08") ? "gzip" : magic.equals("28b52ffd") ? "zstd" : "";
        }
    }

    /** Whether a blob begins as {@link ParallelGzipOutputStream} would write its archive. */
    static boolean isOwnGzip(Path blob) throws IOException {
        byte[] start;
        try (InputStream raw = Files.newInputStream(blob);
                InputStream in = AnyCompression.open(raw)) {
            start = in.readNBytes(ParallelGzipOutputStream.PIECE + 1);
        }
        ByteArrayOutputStream own = new ByteArrayOutputStream();
        try (OutputStream out = new ParallelGzipOutputStream(own)) {
            out.write(start);
        }
        boolean whole = start.length <= ParallelGzipOutputStream.PIECE;
        int length = whole ? own.size() + 1 : own.size() - GZIP_END_BYTES;
        try (InputStream in = Files.newInputStream(blob)) {
            return Arrays.equals(
                    in.readNBytes(length),
                    Arrays.copyOf(own.toByteArray(), Math.min(length, own.size())));
        }
    }

    /** Fails if a layer cannot hold this many bytes. */
    static void checkSize(long bytes) throws IOException {
        if (bytes < 0 || bytes > UnpackedLayer.MAX_BYTES) {
            throw new IOException(
                    "it unpacks to more than the limit of %d GiB"
                            .formatted(UnpackedLayer.MAX_BYTES >> 30));
        }
    }

    /** Returns the archive in a blob, which another CPU decompresses. It closes the blob. */
    static InputStream uncompressed(InputStream blob) throws IOException {
        try {
            return new ReadAheadInputStream(AnyCompression.open(blob));
        } catch (IOException e) {
            blob.close();
            throw e instanceof ZipException || e instanceof EOFException ? damaged(e) : e;
        }
    }

    /**
     * Unpacks an uncompressed archive to a new, sealed file.
     *
     * @param diffId the expected digest; empty if unknown
     * @throws IOException if it is damaged or malicious
     */
    static Unpacked unpack(InputStream archive, String diffId, Path file) throws IOException {
        MessageDigest sum = diffId.isEmpty() ? Digest.start() : Digest.start(diffId);
        DataMap written;
        try {
            written =
                    LayerUnpacker.unpack(
                            new DigestInputStream(
                                    new CopyingInputStream(archive, new Counter()), sum),
                            file,
                            bytes -> DiskSpace.requireMore(file, bytes));
        } catch (ZipException | EOFException e) {
            throw damaged(e);
        }
        String found = Digest.end(sum);
        if (!diffId.isEmpty() && !found.equals(diffId)) {
            throw new IOException("its unpacked contents do not match their digest");
        }
        Files.setLastModifiedTime(file, seal(id(found)));
        written.store(file);
        return new Unpacked(found, bytes(file));
    }

    private static IOException damaged(IOException cause) {
        return new IOException("its compressed data is damaged", cause);
    }

    /** Returns the total size of the files in an unpacked layer. */
    static long bytes(Path file) throws IOException {
        try (UnpackedLayer layer = UnpackedLayer.open(file)) {
            return layer.bytes();
        }
    }

    /**
     * A time before 1979. It is the same on all nodes, so their copies can be linked, and it
     * differs between layers, since digests are cached by inode, size and time.
     */
    private static FileTime seal(String id) {
        return FileTime.from(
                Instant.ofEpochSecond(Long.parseLong(id, 0, 7, 16), Long.parseLong(id, 7, 14, 16)));
    }

    /** Whether a {@linkplain #isPart part} is sealed. Not every file system has nanoseconds. */
    static boolean isSealed(Path part) {
        return part.toFile().lastModified() / 1000 == seal(idOf(part)).toInstant().getEpochSecond();
    }

    /** Whether a part is the layer that its name says. Only one without a seal is read. */
    static boolean isSound(Path part) {
        try {
            long _ = bytes(part);
            if (isSealed(part)) {
                return true;
            }
            if (matchesName(part)) {
                Files.setLastModifiedTime(part, seal(idOf(part)));
                return true;
            }
        } catch (IOException e) {
            // It is damaged.
        }
        return false;
    }

    /** Reads all of a part, and returns whether it is the layer that its name says. */
    static boolean matchesName(Path part) throws IOException {
        for (String kind : List.of("sha256:", "sha512:")) {
            if (id(writeArchive(part, kind, OutputStream.nullOutputStream())).equals(idOf(part))) {
                return true;
            }
        }
        return false;
    }

    /** Writes the archive of an unpacked layer, and returns its digest of the kind of another. */
    static String writeArchive(Path part, String like, OutputStream out) throws IOException {
        MessageDigest sum = Digest.start(like);
        try (UnpackedLayer layer = UnpackedLayer.open(part)) {
            layer.writeArchive(new Counter(new DigestOutputStream(out, sum)));
        }
        return Digest.end(sum);
    }

    /** Counts the bytes of an archive, and fails at the limit, against decompression bombs. */
    static final class Counter extends OutputStream {
        private final OutputStream out;
        private long total;

        Counter() {
            this(nullOutputStream());
        }

        Counter(OutputStream out) {
            this.out = out;
        }

        long total() {
            return total;
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int start, int length) throws IOException {
            total += length;
            checkSize(total);
            out.write(bytes, start, length);
        }
    }
}
