package io.queztl.guests.oci;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DurableFiles;
import io.queztl.vmm.config.DiskConfig;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A disk for one run, made of an image that many runs share: an overlay that ends with the run, or
 * a whole copy that is kept under a name.
 */
public final class RootDisk {
    /** How the folders of disks that are being made are called. */
    private static final String NEW = ".new-";

    private static final String OF_VM = "root.qcow2";
    private static final String BASE = "base";

    /** Where a qcow2 header has {@code backing_file_size}. */
    private static final int BACKING_NAME_LENGTH = 16;

    private RootDisk() {}

    /**
     * A disk that reads as the image until it is written.
     *
     * @param folder where its file goes; it may be deleted once the VM has the disk
     */
    public static DiskConfig forOneRun(Path image, ImageFormat format, Path folder) {
        String file = overlay(image, format, folder.resolve("root.qcow2"));
        return new DiskConfig(file, ImageFormat.QCOW2, false, "", false, true, false);
    }

    /**
     * The disk of a VM that is kept, which reads as the image until it is written.
     *
     * @param folder of the VM
     */
    public static DiskConfig ofVm(Path image, ImageFormat format, Path folder) {
        return ofVm(image, format, null, folder);
    }

    /**
     * The same for a disk that another VM has written to.
     *
     * @param written a qcow2 with what it has over the image; null for nothing
     */
    public static DiskConfig ofVm(
            Path image, ImageFormat format, @Nullable Path written, Path folder) {
        Path file = folder.resolve(OF_VM);
        Path base = folder.resolve(BASE);
        try {
            if (!Files.exists(file)) {
                Files.deleteIfExists(base);
                link(image, base);
                Path part = folder.resolve(".root");
                Files.deleteIfExists(part);
                if (written == null) {
                    Images.createOverlay(part, base, format);
                } else {
                    Files.copy(written, part);
                }
                // Wherever the two of them are: see 'share'.
                Images.rebase(part, BASE);
                Images.record(part, ImageFormat.QCOW2);
                DurableFiles.sync(part);
                Images.place(part, file);
            }
        } catch (IOException e) {
            throw failed(file, e);
        }
        return new DiskConfig(file.toString(), ImageFormat.QCOW2, false, "", false, true, false);
    }

    /**
     * The same over a disk that stays where it is, and may be an overlay itself.
     *
     * @param folder of the VM
     */
    static void over(Path disk, ImageFormat format, Path folder) {
        Path file = folder.resolve(OF_VM);
        String _ = overlay(disk, format, file);
        boolean _ = Images.record(file, ImageFormat.QCOW2);
    }

    /** Has the disk that {@link #ofVm} has made end with whoever has it open. */
    public static void leaveUnnamed(Path folder) throws IOException {
        Files.deleteIfExists(folder.resolve(OF_VM));
    }

    /** Whether two disks of {@link #ofVm} are of one image, or the second is still to be made. */
    public static boolean sameImage(Path folder, Path other) throws IOException {
        Path base = other.resolve(BASE);
        return Files.exists(base) ? Files.isSameFile(folder.resolve(BASE), base) : !hasDisk(other);
    }

    /** Whether a disk of {@link #ofVm} is of that image, which may have another name by now. */
    public static boolean isOf(Path image, Path folder) throws IOException {
        Path base = folder.resolve(BASE);
        return Files.exists(base) && Files.exists(image) && Files.isSameFile(base, image);
    }

    /**
     * Gives a VM the disk of another one in place of its own, which nobody has written. The other
     * one may have it open, and keeps it.
     *
     * @param from where {@link #ofVm} has made it; on the same file system
     */
    public static void share(Path from, Path to) throws IOException {
        if (!Files.exists(to.resolve(BASE))) {
            Files.createLink(to.resolve(BASE), from.resolve(BASE));
        }
        Path part = to.resolve(".root");
        Files.deleteIfExists(part);
        Files.createLink(part, from.resolve(OF_VM));
        Files.move(part, to.resolve(OF_VM), StandardCopyOption.ATOMIC_MOVE);
        DurableFiles.syncFolder(to);
    }

    /** Whether {@link #ofVm} has made a disk there: it needs no image then. */
    public static boolean hasDisk(Path folder) {
        return Files.exists(folder.resolve(OF_VM));
    }

    /** What is wrong with the files that {@link #ofVm} has made; null if nothing is obvious. */
    public static @Nullable String damage(Path folder) {
        for (String name : List.of(OF_VM, BASE)) {
            File file = folder.resolve(name).toFile();
            if (hasDisk(folder) && file.exists() && (!file.isFile() || file.length() == 0)) {
                return name + " is empty or no file";
            }
        }
        return Files.exists(folder.resolve(BASE)) || !hasDisk(folder) || !isOverBase(folder)
                ? null
                : BASE + " is missing";
    }

    /** The disk of a build step lies over a file elsewhere. */
    private static boolean isOverBase(Path folder) {
        try (InputStream in = Files.newInputStream(folder.resolve(OF_VM))) {
            ByteBuffer header = ByteBuffer.wrap(in.readNBytes(BACKING_NAME_LENGTH + Integer.BYTES));
            return header.limit() < BACKING_NAME_LENGTH + Integer.BYTES
                    || header.getInt(BACKING_NAME_LENGTH) == BASE.length();
        } catch (IOException e) {
            return false;
        }
    }

    /** The disk that {@link #ofVm} has made. */
    public static DiskConfig existing(Path folder) {
        return new DiskConfig(
                folder.resolve(OF_VM).toString(), ImageFormat.QCOW2, true, "", false, true, false);
    }

    /** What the disk that {@link #ofVm} has made was at first. */
    public static DiskConfig first(Path folder) {
        return new DiskConfig(
                folder.resolve(BASE).toString(), ImageFormat.RAW, true, "", false, false, false);
    }

    /** An image may be deleted, or another one pulled; whoever has linked it keeps it. */
    static void link(Path image, Path name) throws IOException {
        try {
            Files.createLink(name, image);
        } catch (NoSuchFileException e) {
            throw e;
        } catch (UnsupportedOperationException | FileSystemException e) {
            // It is in another file system. What is zero stays a hole.
            Images.createRaw(name, Files.size(image));
            try (DiskImage from = Images.open(image, ImageFormat.RAW, ImageOptions.READ_ONLY);
                    DiskImage to = Images.open(name, ImageFormat.RAW, ImageOptions.WRITABLE)) {
                DiskCopy.copy(from, to, percent -> {});
                to.flush();
            }
        }
    }

    /**
     * Makes an image that reads as another one until it is written.
     *
     * @param file a new file
     * @return its name
     */
    public static String overlay(Path image, ImageFormat format, Path file) {
        try {
            Images.createOverlay(file, image, format);
        } catch (IOException e) {
            throw failed(file, e);
        }
        return file.toString();
    }

    /**
     * The kept disk of that name, a copy of the image if there is none yet.
     *
     * @param home of the node: {@code XDG_DATA_HOME}, {@code HOME}
     */
    public static DiskConfig kept(Path image, ImageFormat format, String name, Home home) {
        Path file = keptFile(name, home);
        if (!Files.exists(file)) {
            try {
                copy(image, format, file);
            } catch (IOException e) {
                throw failed(file, e);
            }
        }
        return kept(name, home);
    }

    /** The kept disk of that name, which exists. */
    public static DiskConfig kept(String name, Home home) {
        Path file = keptFile(name, home);
        try {
            WorkFolder.clean(file.resolveSibling("."), NEW);
        } catch (IOException e) {
            // What is left of others takes room, but is in nobody's way.
        }
        return new DiskConfig(file.toString(), ImageFormat.QCOW2, false, "", false, false, false);
    }

    /** Where the kept disk of that name is, or will be. */
    public static Path keptFile(String name, Home home) {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9_.-]{0,63}")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'%s' is no name for a disk; letters, digits, and . _ - inside make one."
                            .formatted(name));
        }
        return DataFolder.of(home).resolve("disks/" + name + ".qcow2");
    }

    private static void copy(Path image, ImageFormat format, Path file) throws IOException {
        Path folder = DurableFiles.createFolders(file.resolveSibling(".").normalize());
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
            CacheFolder.delete(work);
        }
    }

    private static CommandException failed(Path file, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "the disk %s cannot be made: %s.".formatted(file, Images.reason(e)),
                e);
    }
}
