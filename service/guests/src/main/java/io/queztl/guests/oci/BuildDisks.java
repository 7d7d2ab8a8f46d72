package io.queztl.guests.oci;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import io.queztl.linux.SparseCopy;
import io.queztl.vmm.config.DiskConfig;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The disks of one build, in a private folder that is deleted with the build. They form a chain of
 * immutable overlays, and each step adds one.
 */
public final class BuildDisks implements Closeable {
    /**
     * Limits the chain: reads pass through every file, and a disk may have at most 16 backing
     * files.
     */
    private static final int MAX_FILES = 8;

    private static final String NEW = ".new-";

    private final Path folder;

    /**
     * A disk.
     *
     * @param files its own file, followed by its backing files
     */
    public record Disk(List<String> files) {
        /** Copies the list. */
        public Disk {
            files = List.copyOf(files);
        }

        private String file() {
            return files.getFirst();
        }

        private ImageFormat format() {
            return file().endsWith(".raw") ? ImageFormat.RAW : ImageFormat.QCOW2;
        }
    }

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

    /** Creates a spool for temporary contents; closing it frees the space. */
    public Spool newSpool() throws IOException {
        return Spool.in(folder, DiskSpace.in(folder));
    }

    private static String newName(String kind) {
        return UUID.randomUUID() + kind;
    }

    /** Hard-links an immutable file, or copies it if linking is impossible. */
    static void link(Path file, Path name) throws IOException {
        SparseCopy.linkOrCopy(file, name);
    }

    /** Returns an image's disk, which stays valid even if the image is deleted. */
    public Disk of(ImageStore.Image image) throws IOException {
        String name = newName(".raw");
        try (DiskImage source = RootDisk.open(image.disk())) {
            DiskCopy.toRaw(source, folder.resolve(name));
        }
        return new Disk(List.of(name));
    }

    /** Returns the disk of a cached step, or null if it has just been deleted. */
    public @Nullable Disk of(StepStore store, StepStore.Step step) throws IOException {
        try {
            for (String file : step.result().files()) {
                if (Files.notExists(folder.resolve(file))) {
                    link(store.folder().resolve(file), folder.resolve(file));
                }
            }
            return new Disk(step.result().files());
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /**
     * Creates a disk that holds only the contents of some archives.
     *
     * @param archives uncompressed tar files
     */
    public Disk of(List<Path> archives) throws IOException {
        String name = newName(".raw");
        try (Spool spool = newSpool()) {
            FileTree tree = new FileTree(spool);
            for (Path each : archives) {
                tree.nextLayer();
                try (InputStream in = new BufferedInputStream(Files.newInputStream(each))) {
                    TarReader.read(in, tree);
                }
            }
            ImageDisk.addFolders(tree, List.of());
            long bytes = Math.max(8L << 30, Ext4Writer.stackedBytes(tree, spool.length()));
            Ext4Writer.write(tree, folder.resolve(name), bytes, UUID.randomUUID(), "root", 1)
                    .store(folder.resolve(name));
        }
        return new Disk(List.of(name));
    }

    /** Returns the configuration for reading a disk. */
    public DiskConfig config(Disk disk) {
        return new DiskConfig(
                folder.resolve(disk.file()).toString(),
                disk.format(),
                true,
                "",
                false,
                disk.format() == ImageFormat.QCOW2,
                false);
    }

    /**
     * Gives a persistent VM an overlay on a disk, which stays unchanged.
     *
     * @param vm the VM's folder, which has no disk yet
     */
    public void lend(Disk disk, Path vm) {
        RootDisk.over(folder.resolve(disk.file()), disk.format(), vm);
    }

    /**
     * Takes over the overlay that a VM has written, and leaves the VM without a disk.
     *
     * @param lent the disk passed to {@link #lend}
     */
    public Disk take(Path vm, Disk lent) throws IOException {
        String name = newName(".qcow2");
        Images.rebase(overlay(vm), lent.file());
        Path _ = Files.move(overlay(vm), folder.resolve(name));
        return over(lent, name);
    }

    /**
     * Like {@link #take}, for a VM that goes on. Its guest must have flushed the disk, and not
     * write to it.
     */
    public Disk copy(Path vm, Disk lent) throws IOException {
        String name = newName(".qcow2");
        Images.rebase(Files.copy(overlay(vm), folder.resolve(name)), lent.file());
        return over(lent, name);
    }

    /** The size of the overlay that a VM has written. */
    public static long writtenBytes(Path vm) throws IOException {
        return Files.size(overlay(vm));
    }

    private static Path overlay(Path vm) {
        return Path.of(RootDisk.existing(vm).location());
    }

    private static Disk over(Disk below, String name) {
        List<String> files = new ArrayList<>(List.of(name));
        files.addAll(below.files());
        return new Disk(files);
    }

    /** Returns a disk with the same content that has room for another overlay. */
    public Disk shortened(Disk disk) throws IOException {
        return disk.files().size() < MAX_FILES ? disk : merged(disk.file());
    }

    /** Merges all overlays above the base file into one. */
    private Disk merged(String name) throws IOException {
        String whole = UUID.randomUUID().toString();
        try {
            Images.merge(folder.resolve(name), folder.resolve(whole + ".qcow2"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
        return new Disk(List.of(whole + ".qcow2", whole + ".base.raw"));
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(folder);
    }
}
