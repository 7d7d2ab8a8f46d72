package io.queztl.docker.image;

import io.queztl.api.request.RequestException;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * A private folder in the cache for the files of one {@code docker save}, {@code load} or {@code
 * import}. The next daemon deletes the folders of a killed one.
 */
public final class ArchiveFolder implements AutoCloseable {
    private static final String PREFIX = "queztl-load-";
    private static final int CHUNK = 1 << 18;

    /** Bytes left free, so that a compressed archive cannot fill the disk that VMs write to. */
    private static final long RESERVE = 64L << 20;

    private final Path parent;
    private final Path folder;
    private int files;

    ArchiveFolder(Home home) throws IOException {
        parent = parent(home);
        Files.setPosixFilePermissions(parent, PosixFilePermissions.fromString("rwx------"));
        folder = WorkFolder.make(parent, PREFIX);
    }

    private static Path parent(Home home) {
        return CacheFolder.of(home).folder("archives");
    }

    /** Deletes the folders of daemons that are gone. */
    public static void clean(Home home) {
        try {
            WorkFolder.clean(parent(home), PREFIX);
        } catch (IOException | CommandException e) {
            Log.warn(
                    ArchiveFolder.class,
                    "cannot delete the image archives of an earlier daemon",
                    e,
                    "they take space in the cache folder until they are deleted");
        }
    }

    /** The path of a file that does not exist yet. */
    Path newFile() {
        return folder.resolve(String.valueOf(files++));
    }

    /** Copies the rest of a stream into a new file. */
    Path store(InputStream in) throws IOException {
        Path file = newFile();
        byte[] part = new byte[CHUNK];
        try (OutputStream out = Files.newOutputStream(file)) {
            for (int count; (count = in.readNBytes(part, 0, CHUNK)) > 0; ) {
                if (folder.toFile().getUsableSpace() < RESERVE) {
                    throw new RequestException(
                            413,
                            "the archive does not fit into %s; free some space there."
                                    .formatted(parent));
                }
                out.write(part, 0, count);
            }
        }
        return file;
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(folder);
    }
}
