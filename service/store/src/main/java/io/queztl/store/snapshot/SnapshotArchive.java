package io.queztl.store.snapshot;

import io.airlift.compress.v3.zstd.ZstdJavaCompressor;
import io.airlift.compress.v3.zstd.ZstdOutputStream;
import io.queztl.linux.DataMap;
import io.queztl.vmm.boot.AnyCompression;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.ToLongFunction;
import java.util.zip.GZIPOutputStream;

/** A snapshot as one file: a tar archive, compressed with zstd, or else with gzip. */
public final class SnapshotArchive {
    private static final String FIRST = "snapshot.json";
    private static final int BUFFER = 1 << 18;

    /** The names that the files of a snapshot can have. */
    private static final String NAMES =
            "snapshot\\.json|state|gpu|memory(\\.\\d)?|power-on(\\.memory)?|disk\\d{1,4}(\\.base\\.(raw|layers(\\.[0-9a-f]{64})?)|(\\.base|\\.\\d)?\\.qcow2)";

    private SnapshotArchive() {}

    /** Writes the folder of a snapshot, which must not change meanwhile, and closes the stream. */
    public static void write(Path folder, OutputStream to) throws IOException {
        write(folder, ".*", to);
    }

    /** Writes only the files whose names match a pattern. */
    public static void write(Path folder, String names, OutputStream to) throws IOException {
        List<Path> files;
        try (var all = Files.list(folder)) {
            files =
                    all.filter(file -> !file.endsWith(FIRST) && !DataMap.isMap(file))
                            .filter(file -> String.valueOf(file.getFileName()).matches(names))
                            .sorted()
                            .toList();
        }
        try (OutputStream out = new BufferedOutputStream(compress(to), BUFFER)) {
            ArchiveWriter archive = new ArchiveWriter(out);
            archive.add(folder.resolve(FIRST));
            for (Path file : files) {
                archive.add(file);
            }
            archive.end();
        }
    }

    /** The library's zstd needs {@code sun.misc.Unsafe}, which a JVM may deny or lack. */
    private static OutputStream compress(OutputStream to) throws IOException {
        try {
            int _ = new ZstdJavaCompressor().compress(new byte[1], 0, 1, new byte[128], 0, 128);
        } catch (UnsupportedOperationException | LinkageError e) {
            return new GZIPOutputStream(to, BUFFER);
        }
        return new ZstdOutputStream(to);
    }

    /**
     * Unpacks an untrusted archive, which may also have another compression, or none.
     *
     * @param folder is created
     * @param limit the largest size of each file after the first, by name; {@code snapshot.json}
     *     has been unpacked when it is called
     * @param firstLimit the largest size of {@code snapshot.json}
     * @throws IOException if the archive is invalid; the message has no final period
     */
    public static void read(
            InputStream from, Path folder, long firstLimit, ToLongFunction<String> limit)
            throws IOException {
        read(from, folder, NAMES, firstLimit, limit);
    }

    /** Unpacks an archive whose files have the names of another pattern. */
    public static void read(
            InputStream from,
            Path folder,
            String names,
            long firstLimit,
            ToLongFunction<String> limit)
            throws IOException {
        // The folder holds the guest's secrets.
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        InputStream in = new BufferedInputStream(AnyCompression.open(from), BUFFER);
        ArchiveReader archive = new ArchiveReader(in, names);
        String first = archive.next(folder, name -> name.equals(FIRST) ? firstLimit : -1);
        while (first != null && archive.next(folder, limit::applyAsLong) != null) {}
    }
}
