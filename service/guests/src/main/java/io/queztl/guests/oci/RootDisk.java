package io.queztl.guests.oci;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.LayeredImage;
import io.queztl.images.ext4.Ext4Growth;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.vmm.config.DiskConfig;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Creates a VM's root disk from a shared image: an overlay that is deleted with the run or the VM,
 * or a full, named, persistent copy.
 */
public final class RootDisk {
    /** The prefix of the folders of unfinished disks. */
    private static final String NEW = ".new-";

    private static final String OF_VM = "root.qcow2";
    private static final String BASE = ImageFiles.BASE;
    private static final String LAYERED_BASE = BASE + LayeredImage.SUFFIX;

    /** A VM of an image of version 1 that is an overlay begins with a copy of this link to that. */
    private static final String OVERLAY = ImageFiles.OVERLAY;

    /** Where a qcow2 header has {@code backing_file_size}. */
    private static final int BACKING_NAME_LENGTH = 16;

    private RootDisk() {}

    /** Returns the format of the disk of an image or a distribution. */
    public static ImageFormat formatOf(Path image) {
        return LayeredImage.isNamed(image)
                ? ImageFormat.LAYERS
                : image.endsWith(OVERLAY) ? ImageFormat.QCOW2 : ImageFormat.RAW;
    }

    /** Returns the configuration for reading the disk of an image or a distribution. */
    public static DiskConfig config(Path image) {
        return new DiskConfig(
                image.toString(), formatOf(image), true, "", false, image.endsWith(OVERLAY), false);
    }

    /** Opens such a disk. */
    public static DiskImage open(Path image) throws IOException {
        return Images.open(image, formatOf(image), new ImageOptions(true, image.endsWith(OVERLAY)));
    }

    /**
     * Creates a temporary overlay on an image.
     *
     * @param folder receives its file, which may be deleted once the VM has opened the disk
     */
    public static DiskConfig forOneRun(Path image, ImageFormat format, Path folder) {
        String file = overlay(image, format, folder.resolve("root.qcow2"));
        return new DiskConfig(file, ImageFormat.QCOW2, false, "", false, true, false);
    }

    /**
     * Returns the disk of a persistent VM, an overlay on the image.
     *
     * @param folder the VM's folder
     */
    public static DiskConfig ofVm(Path image, ImageFormat format, Path folder) {
        return ofVm(image, format, null, folder);
    }

    /**
     * Returns the disk of a persistent VM, starting from another VM's changes.
     *
     * @param written a qcow2 overlay on the image; null for none
     */
    public static DiskConfig ofVm(
            Path image, ImageFormat format, @Nullable Path written, Path folder) {
        Path file = file(folder);
        try {
            if (!Files.exists(file)) {
                linkImage(image, folder);
                createOverBase(
                        written == null && image.endsWith(OVERLAY) ? image : written,
                        format,
                        folder);
            }
        } catch (IOException e) {
            throw failed(file, e);
        }
        return new DiskConfig(file.toString(), ImageFormat.QCOW2, false, "", false, true, false);
    }

    /** Hard-links an image, so that it survives the image's deletion or replacement. */
    private static void linkImage(Path image, Path folder) throws IOException {
        if (isOf(image, folder)) {
            return;
        }
        for (Path file : imageFiles(folder)) {
            Files.deleteIfExists(file);
        }
        if (image.endsWith(OVERLAY)) {
            ImageDisk.link(image.resolveSibling(BASE), folder.resolve(BASE));
            ImageDisk.link(image, folder.resolve(OVERLAY));
        } else {
            ImageDisk.link(
                    image, folder.resolve(LayeredImage.isNamed(image) ? LAYERED_BASE : BASE));
        }
    }

    /** Returns a VM's links to its image, each before those that it needs. */
    private static List<Path> imageFiles(Path folder) throws IOException {
        List<Path> files = new ArrayList<>(List.of(folder.resolve(OVERLAY)));
        ImageFolder.entries(folder).stream()
                .filter(file -> {
                    String name = String.valueOf(file.getFileName());
                    return name.startsWith(BASE) || name.startsWith("." + BASE);
                })
                .sorted()
                .forEach(files::add);
        return files;
    }

    /**
     * @param written a qcow2 overlay to start from; null for none
     */
    private static void createOverBase(@Nullable Path written, ImageFormat format, Path folder)
            throws IOException {
        Path part = folder.resolve(".root");
        Files.deleteIfExists(part);
        if (written == null) {
            Images.createOverlay(part, backing(folder), format);
        } else {
            Files.copy(written, part);
        }
        // A relative backing name works in any folder: see 'share'.
        Images.rebase(part, String.valueOf(backing(folder).getFileName()));
        Images.record(part, ImageFormat.QCOW2);
        DurableFiles.sync(part);
        Images.place(part, file(folder));
    }

    /** Gives a VM its unwritten disk back, if a start has failed after {@link #leaveUnnamed}. */
    public static void renew(Path folder) throws IOException {
        if (!hasDisk(folder) && Files.exists(backing(folder))) {
            Path overlay = folder.resolve(OVERLAY);
            createOverBase(
                    Files.exists(overlay) ? overlay : null, formatOf(backing(folder)), folder);
        }
    }

    /**
     * Creates a VM's overlay on a disk that stays in place, and may itself be an overlay.
     *
     * @param folder the VM's folder
     */
    public static void over(Path disk, ImageFormat format, Path folder) {
        Path file = folder.resolve(OF_VM);
        String _ = overlay(disk, format, file);
        boolean _ = Images.record(file, ImageFormat.QCOW2);
    }

    /** Enlarges an overlay and its file system, unless they lack less than 1 % of this size. */
    public static void grow(DiskConfig disk, long bytes) {
        try (DiskImage opened =
                Images.open(
                        disk.location(), disk.format(), new ImageOptions(false, disk.overlay()))) {
            if (opened.size() < bytes - bytes / 100) {
                Ext4Growth.grow(opened, bytes);
            }
        } catch (IOException e) {
            throw failed(Path.of(disk.location()), e);
        }
    }

    /** Unlinks the disk made by {@link #ofVm}, so that it disappears when it is closed. */
    public static void leaveUnnamed(Path folder) throws IOException {
        Files.deleteIfExists(folder.resolve(OF_VM));
    }

    /** Whether two disks of {@link #ofVm} have the same image, or the second does not exist yet. */
    public static boolean sameImage(Path folder, Path other) throws IOException {
        return Files.exists(image(other))
                ? Files.isSameFile(image(folder), image(other))
                : !hasDisk(other);
    }

    /** Whether a disk of {@link #ofVm} is based on this image, even if the image was renamed. */
    public static boolean isOf(Path image, Path folder) throws IOException {
        Path own = image(folder);
        return Files.exists(own) && Files.exists(image) && Files.isSameFile(own, image);
    }

    /** A VM's link to the disk of its image. */
    private static Path image(Path folder) {
        Path overlay = folder.resolve(OVERLAY);
        return Files.exists(overlay) ? overlay : backing(folder);
    }

    /**
     * Replaces a VM's unwritten disk by a hard link to the disk of another VM, which may have it
     * open and keeps it.
     *
     * @param from the folder passed to {@link #ofVm}; on the same file system
     */
    public static void share(Path from, Path to) throws IOException {
        linkImage(image(from), to);
        Path part = to.resolve(".root");
        Files.deleteIfExists(part);
        Files.createLink(part, from.resolve(OF_VM));
        Files.move(part, to.resolve(OF_VM), StandardCopyOption.ATOMIC_MOVE);
        DurableFiles.syncFolder(to);
    }

    /** Whether {@link #ofVm} has created a disk there; the VM then no longer needs the image. */
    public static boolean hasDisk(Path folder) {
        return Files.exists(file(folder));
    }

    /** The disk from a snapshot takes precedence over the one that a rollback has replaced. */
    private static Path file(Path folder) {
        Path restored = RestoredState.of(folder).rootDisk();
        return Files.exists(restored) ? restored : folder.resolve(OF_VM);
    }

    /** Deletes the disk that a VM had before it was rolled back. */
    public static void deleteSuperseded(Path folder) throws IOException {
        if (Files.exists(RestoredState.of(folder).rootDisk())) {
            DurableFiles.delete(folder.resolve(OF_VM));
        }
    }

    /** Deletes the files of a VM whose root disk has moved to Ceph. */
    public static void delete(Path folder) throws IOException {
        DurableFiles.delete(folder.resolve(OF_VM));
        DurableFiles.delete(file(folder));
        for (Path file : imageFiles(folder)) {
            DurableFiles.delete(file);
        }
    }

    /** Describes obvious damage to the files of {@link #ofVm}; null if there is none. */
    public static @Nullable String damage(Path folder) {
        for (String name : List.of(OF_VM, BASE, LAYERED_BASE)) {
            File file = folder.resolve(name).toFile();
            if (hasDisk(folder) && file.exists() && (!file.isFile() || file.length() == 0)) {
                return name + " is empty or not a file";
            }
        }
        Path base = backing(folder);
        if (!hasDisk(folder)) {
            return null;
        }
        if (!Files.exists(base)) {
            return baseName(folder) instanceof String name ? name + " is missing" : null;
        }
        try {
            List<String> _ = LayeredImage.isNamed(base) ? LayeredImage.parts(base) : List.of();
            return null;
        } catch (IOException e) {
            return Reasons.of(e);
        }
    }

    /** Returns null for the disk of a build step, which has its backing file elsewhere. */
    private static @Nullable String baseName(Path folder) {
        try (InputStream in = Files.newInputStream(file(folder))) {
            ByteBuffer header = ByteBuffer.wrap(in.readNBytes(BACKING_NAME_LENGTH + Integer.BYTES));
            int length =
                    header.limit() < BACKING_NAME_LENGTH + Integer.BYTES
                            ? BASE.length()
                            : header.getInt(BACKING_NAME_LENGTH);
            return length == BASE.length()
                    ? BASE
                    : length == LAYERED_BASE.length() ? LAYERED_BASE : null;
        } catch (IOException e) {
            return null;
        }
    }

    /** Returns the disk that {@link #ofVm} created, read-only. */
    public static DiskConfig existing(Path folder) {
        return new DiskConfig(
                file(folder).toString(), ImageFormat.QCOW2, true, "", false, true, false);
    }

    /** Returns the image that the disk of {@link #ofVm} began as. */
    public static DiskConfig first(Path folder) {
        return config(image(folder));
    }

    /** Gives the layered image of a VM's disk another name; fails if it has none. */
    public static void linkLayers(Path folder, Path name) throws IOException {
        ImageDisk.link(folder.resolve(LAYERED_BASE), name);
    }

    /** Returns the backing file of the disk that {@link #ofVm} created, raw or layered. */
    public static Path backing(Path folder) {
        Path layered = folder.resolve(LAYERED_BASE);
        return Files.exists(layered) ? layered : folder.resolve(BASE);
    }

    /**
     * Creates a copy-on-write overlay on an image.
     *
     * @param file a new file
     * @return its path
     */
    public static String overlay(Path image, ImageFormat format, Path file) {
        try {
            Images.createOverlay(file, image, format);
        } catch (IOException e) {
            throw failed(file, e);
        }
        return file.toString();
    }

    /** Returns the named persistent disk, and creates it as a copy of the image if needed. */
    public static DiskConfig persistent(Path image, ImageFormat format, String name, Home home) {
        Path file = persistentFile(name, home);
        if (!Files.exists(file)) {
            try {
                copy(image, format, file);
            } catch (IOException e) {
                throw failed(file, e);
            }
        }
        return persistent(name, home);
    }

    /** Returns the named persistent disk, which must exist. */
    public static DiskConfig persistent(String name, Home home) {
        Path file = persistentFile(name, home);
        try {
            WorkFolder.clean(file.resolveSibling("."), NEW);
        } catch (IOException e) {
            // Leftovers of other processes waste space, but are harmless.
        }
        return new DiskConfig(file.toString(), ImageFormat.QCOW2, false, "", false, false, false);
    }

    /** Returns the path of the named persistent disk, which need not exist. */
    public static Path persistentFile(String name, Home home) {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9_.-]{0,63}")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("invalid disk name '%s': use at most 64 letters, digits, '.', '_' and '-',"
                                    + " starting with a letter or digit.")
                            .formatted(name));
        }
        return DataFolder.of(home).resolve("disks/" + name + ".qcow2");
    }

    private static void copy(Path image, ImageFormat format, Path file) throws IOException {
        Path folder = DataFolder.createPrivate(file.resolveSibling(".").normalize());
        Path work = WorkFolder.make(folder, NEW);
        Path part = work.resolve("disk");
        try (DiskImage source = Images.open(image, format, ImageOptions.READ_ONLY)) {
            Images.createQcow2(part, source.size(), 65536, 3);
            Files.setPosixFilePermissions(part, PosixFilePermissions.fromString("rw-------"));
            try (DiskImage target = Images.open(part, ImageFormat.QCOW2, ImageOptions.WRITABLE)) {
                DiskCopy.copy(source, target, percent -> {});
                target.flush();
            }
            Images.record(part, ImageFormat.QCOW2);
            Images.place(part, file);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private static CommandException failed(Path file, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot create the disk %s: %s.".formatted(file, Reasons.withFile(e)),
                e);
    }
}
