package io.queztl.guests.oci;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The disks of one build, in a folder of its own, which is deleted with it. They lie over each
 * other and never change: each step adds one.
 */
public final class BuildDisks implements Closeable {
    /** Reading goes through all of them, and no disk may have more than 16 below it. */
    private static final int MOST_FILES = 8;

    private static final String NEW = ".new-";

    private final Path folder;

    /**
     * A disk.
     *
     * @param files its own, and those that it lies over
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

    /** None yet. */
    public static BuildDisks in(StepStore store) throws IOException {
        return new BuildDisks(WorkFolder.make(store.folder(), NEW));
    }

    Path folder() {
        return folder;
    }

    /** What the build is known by as long as its process lives. */
    public String name() {
        return folder.getFileName().toString();
    }

    /** Deletes those of processes that were killed. */
    static void clean(StepStore store) throws IOException {
        WorkFolder.clean(store.folder(), NEW);
    }

    /** Whether a build of that name is at work. */
    public static boolean exists(StepStore store, String name) throws IOException {
        clean(store);
        return Files.exists(store.folder().resolve(name));
    }

    /** An empty file for something on its way, which goes with all others. */
    public Path newFile() throws IOException {
        return Files.createTempFile(folder, "part", "");
    }

    /** Room for files on their way, which is given back when it is closed. */
    public Spool newSpool() throws IOException {
        return Spool.in(folder, DiskSpace.in(folder));
    }

    private static String newName(String kind) {
        return UUID.randomUUID() + kind;
    }

    /** Gives a file that never changes another name; it is copied where it cannot have two. */
    static void link(Path file, Path name) throws IOException {
        if (file.toString().endsWith(".raw")) {
            RootDisk.link(file, name);
            return;
        }
        try {
            Path _ = Files.createLink(name, file);
        } catch (NoSuchFileException e) {
            throw e;
        } catch (UnsupportedOperationException | IOException e) {
            Path _ = Files.copy(file, name);
        }
    }

    /** That of an image, whoever deletes the image meanwhile. */
    public Disk of(ImageStore.Image image) throws IOException {
        String name = newName(".raw");
        link(image.disk(), folder.resolve(name));
        return new Disk(List.of(name));
    }

    /** That of a step which was kept; null if it has just been deleted. */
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
     * A new one that has what is in some archives and nothing else.
     *
     * @param archives not compressed
     */
    public Disk of(List<Path> archives) throws IOException {
        String name = newName(".raw");
        try (Spool spool = newSpool()) {
            FileTree tree = new FileTree(spool);
            for (Path each : archives) {
                LayerFile.apply(each, "", tree);
            }
            ImageMaker.writeDisk(tree, List.of(), folder.resolve(name));
        }
        return new Disk(List.of(name));
    }

    /** How it is read. */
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
     * Has a VM that is kept begin with a disk, which it does not change.
     *
     * @param vm its folder, where it has no disk yet
     */
    public void lend(Disk disk, Path vm) {
        RootDisk.over(folder.resolve(disk.file()), disk.format(), vm);
    }

    /**
     * Takes what a VM that was lent a disk has written, and leaves it without any.
     *
     * @param lent what it had
     */
    public Disk take(Path vm, Disk lent) throws IOException {
        String name = newName(".qcow2");
        Path written = Path.of(RootDisk.existing(vm).location());
        Images.rebase(written, lent.file());
        Path _ = Files.move(written, folder.resolve(name));
        List<String> files = new ArrayList<>(List.of(name));
        files.addAll(lent.files());
        return files.size() < MOST_FILES ? new Disk(files) : merged(name);
    }

    /** All that lies over the lowest file as one. */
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
        CacheFolder.delete(folder);
    }
}
