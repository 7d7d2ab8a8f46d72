package io.queztl.store.snapshot;

import io.airlift.compress.v3.zstd.ZstdOutputStream;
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

/** A snapshot as one file: a tar archive, compressed with zstd. */
public final class SnapshotArchive {
    private static final String FIRST = "snapshot.json";
    private static final int BUFFER = 1 << 18;

    private SnapshotArchive() {}

    /** Writes the folder of a snapshot, which nobody changes; closes the stream. */
    public static void write(Path folder, OutputStream to) throws IOException {
        List<Path> files;
        try (var all = Files.list(folder)) {
            files = all.filter(file -> !file.endsWith(FIRST)).sorted().toList();
        }
        try (OutputStream out = new BufferedOutputStream(new ZstdOutputStream(to), BUFFER)) {
            ArchiveWriter archive = new ArchiveWriter(out);
            archive.add(folder.resolve(FIRST));
            for (Path file : files) {
                archive.add(file);
            }
            archive.end();
        }
    }

    /**
     * Unpacks an archive that may come from anybody; it may also be compressed in another way, or
     * not at all.
     *
     * @param folder made here
     * @param limit says of each file but the first, by its name, how many bytes it may have; {@code
     *     snapshot.json} is there then
     * @param firstLimit the same of that one
     * @throws IOException if it is none, with the end of a sentence
     */
    public static void read(
            InputStream from, Path folder, long firstLimit, ToLongFunction<String> limit)
            throws IOException {
        // The guest's secrets are in there.
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        InputStream in = new BufferedInputStream(AnyCompression.open(from), BUFFER);
        ArchiveReader archive = new ArchiveReader(in);
        String first = archive.next(folder, name -> name.equals(FIRST) ? firstLimit : -1);
        while (first != null && archive.next(folder, limit::applyAsLong) != null) {}
    }
}
