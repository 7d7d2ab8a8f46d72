package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.images.compress.ReadAheadInputStream;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.TarReader;
import io.queztl.vmm.boot.AnyCompression;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.zip.ZipException;

/**
 * A layer of an image: a tar archive (OCI image specification, "Layer Filesystem Changeset"). The
 * compression is detected from its contents, because media types are often wrong.
 */
final class LayerFile {
    /** The maximum unpacked size of a layer, against decompression bombs. */
    private static final long MAX_BYTES = 128L << 30;

    private LayerFile() {}

    /** Whether a media type denotes a readable archive, or is unspecific. */
    static boolean isKnown(String mediaType) {
        return mediaType.isEmpty()
                || mediaType.equals("application/octet-stream")
                || mediaType.matches(".*[./-]tar([.+-].*)?") && !mediaType.endsWith("encrypted");
    }

    /**
     * Returns {@code gzip} or {@code zstd}, the compressions that have a media type; else empty.
     */
    static String compression(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            String magic = HexFormat.of().formatHex(in.readNBytes(4));
            return magic.startsWith("1f8b08") ? "gzip" : magic.equals("28b52ffd") ? "zstd" : "";
        }
    }

    /** Fails if a layer cannot hold this many bytes. */
    static void checkSize(long bytes) throws IOException {
        if (bytes < 0 || bytes > MAX_BYTES) {
            throw new IOException(
                    "it unpacks to more than the limit of %d GiB".formatted(MAX_BYTES >> 30));
        }
    }

    /** Writes the uncompressed archive. */
    static void uncompress(Path file, OutputStream out) throws IOException {
        try (InputStream raw = Files.newInputStream(file);
                InputStream in = new Limited(AnyCompression.open(raw))) {
            in.transferTo(out);
        }
    }

    /**
     * Adds a layer's files to a tree.
     *
     * @param digest the expected digest of the unpacked archive; empty if unknown
     * @return the total size of its files
     * @throws IOException if it is damaged or malicious
     */
    static long apply(Path file, String digest, FileTree tree) throws IOException {
        MessageDigest sum = Digest.start(digest);
        long before = tree.spool().length();
        tree.nextLayer();
        try (InputStream raw = Files.newInputStream(file);
                InputStream plain = new ReadAheadInputStream(AnyCompression.open(raw));
                InputStream in = new DigestInputStream(new Limited(plain), sum)) {
            TarReader.read(in, tree);
            in.transferTo(OutputStream.nullOutputStream());
        } catch (ZipException | EOFException e) {
            throw damaged(e);
        }
        if (!digest.isEmpty() && !Digest.end(sum).equals(digest)) {
            throw new IOException("its unpacked contents do not match their digest");
        }
        return tree.spool().length() - before;
    }

    /**
     * Adds the files of an uncompressed archive to a tree, and copies the whole archive.
     *
     * @throws IOException if it is damaged or malicious
     */
    static void applyAndCopy(InputStream archive, FileTree tree, OutputStream copy)
            throws IOException {
        InputStream in = new Tee(new Limited(archive), copy);
        tree.nextLayer();
        try {
            TarReader.read(in, tree);
            in.transferTo(OutputStream.nullOutputStream());
        } catch (ZipException | EOFException e) {
            throw damaged(e);
        }
    }

    private static IOException damaged(IOException cause) {
        return new IOException("its compressed data is damaged", cause);
    }

    /** Copies all that is read or skipped. */
    private static final class Tee extends InputStream {
        private final InputStream in;
        private final OutputStream copy;

        Tee(InputStream in, OutputStream copy) {
            this.in = in;
            this.copy = copy;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return readNBytes(one, 0, 1) == 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int start, int length) throws IOException {
            int n = in.read(bytes, start, length);
            copy.write(bytes, start, Math.max(n, 0));
            return n;
        }
    }

    /** Fails once the size limit is exceeded. */
    private static final class Limited extends FilterInputStream {
        private long total;

        Limited(InputStream in) {
            super(in);
        }

        @Override
        public int read() throws IOException {
            int b = super.read();
            count(b < 0 ? 0 : 1);
            return b;
        }

        @Override
        public int read(byte[] bytes, int start, int length) throws IOException {
            int n = super.read(bytes, start, length);
            count(n);
            return n;
        }

        @Override
        public long skip(long n) throws IOException {
            long skipped = super.skip(n);
            count(skipped);
            return skipped;
        }

        private void count(long n) throws IOException {
            total += Math.max(n, 0);
            checkSize(total);
        }
    }
}
