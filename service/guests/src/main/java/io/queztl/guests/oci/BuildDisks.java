package io.queztl.guests.oci;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/**
 * The temporary files and disks of one build, in a private folder that is deleted with the build.
 */
public final class BuildDisks implements Closeable {
    private static final String NEW = ".new-";
    private static final long DISK_BYTES = 8L << 30;

    private final Path folder;

    private BuildDisks(Path folder) {
        this.folder = folder;
    }

    /** Creates an empty set. */
    public static BuildDisks in(StepStore store) throws IOException {
        return new BuildDisks(WorkFolder.make(store.folder(), NEW));
    }

    Path folder() {
        return folder;
    }

    /** Returns the build's id, which is valid while its process lives. */
    public String name() {
        return folder.getFileName().toString();
    }

    /** Deletes the disks of killed processes. */
    static void clean(StepStore store) throws IOException {
        WorkFolder.clean(store.folder(), NEW);
    }

    /** Whether a build with this id is in progress. */
    public static boolean exists(StepStore store, String name) throws IOException {
        clean(store);
        return Files.exists(store.folder().resolve(name));
    }

    /** Creates an empty temporary file, which is deleted with the build. */
    public Path newFile() throws IOException {
        return Files.createTempFile(folder, "part", "");
    }

    /** Like {@link #newFile()}, but fails unless the host has room for so many bytes. */
    public Path newFile(long bytes) throws IOException {
        DiskSpace.require(folder, bytes);
        return newFile();
    }

    /** Creates a spool for temporary contents; closing it frees the space. */
    public Spool newSpool() throws IOException {
        return Spool.in(folder, DiskSpace.in(folder));
    }

    /**
     * Creates a raw disk that a step may write to.
     *
     * @param archive an uncompressed tar file with its contents
     */
    public Path newDisk(Path archive) throws IOException {
        Path disk = folder.resolve(UUID.randomUUID() + ".raw");
        try (Spool spool = newSpool();
                InputStream in = new BufferedInputStream(Files.newInputStream(archive))) {
            FileTree tree = new FileTree(spool);
            TarReader.read(in, tree);
            long bytes = Math.max(DISK_BYTES, Ext4Writer.stackedBytes(tree, spool.length()));
            Ext4Writer.write(tree, disk, bytes, UUID.randomUUID(), "mount", 1).store(disk);
        }
        return disk;
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(folder);
    }
}
