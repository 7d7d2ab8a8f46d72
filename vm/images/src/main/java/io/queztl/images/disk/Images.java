package io.queztl.images.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Opens images of every format. */
public final class Images {
    /** The extended attribute, in the namespace {@code user}, that records a format. */
    private static final String ATTRIBUTE = "queztl.format";

    private static volatile Map<String, String> environment = Map.of();

    private Images() {}

    /**
     * Sets the variables by which RBD images find Ceph. An entry point passes those of its process,
     * since librados reads some of them by itself.
     */
    public static void setEnvironment(Map<String, String> variables) {
        environment = variables;
    }

    /**
     * Opens and locks an image of the stated format; an {@link ImageException} says what is wrong.
     */
    public static DiskImage open(Path path, ImageFormat format, ImageOptions options)
            throws IOException {
        return switch (format) {
            case RAW -> RawImage.open(path, options);
            case QCOW2 -> Qcow2Image.open(path, options, 0);
            case LAYERS -> LayeredImage.open(path, options);
            case NBD -> throw new ImageException("an nbd export is named by a URI, not a file");
            case RBD ->
                    throw new ImageException("an rbd image is named rbd:POOL/IMAGE, not by a file");
        };
    }

    /** True if a disk's place is the URI of an NBD export, not a file. */
    public static boolean isNbd(String location) {
        return location.startsWith("nbd://") || location.startsWith("nbd+unix://");
    }

    /** Returns the format of a location that names a disk on a server; null for a file. */
    public static @Nullable ImageFormat remoteFormat(String location) {
        return isNbd(location)
                ? ImageFormat.NBD
                : location.startsWith("rbd:") ? ImageFormat.RBD : null;
    }

    /**
     * Opens an image by file name, NBD URI or {@link RbdName}, as the format says; like {@link
     * #open(Path, ImageFormat, ImageOptions)}.
     */
    public static DiskImage open(String location, ImageFormat format, ImageOptions options)
            throws IOException {
        if (format == ImageFormat.RBD) {
            return new Ceph(environment).open(rbdName(location), options.readOnly());
        }
        return format == ImageFormat.NBD
                ? openNbd(location, options.readOnly())
                : open(Path.of(location), format, options);
    }

    /**
     * Opens the RBD image of a VM.
     *
     * @param watcher is called when Ceph is silent, and when the lock is lost
     * @param detached for the target of a migration, what the source has announced; otherwise null
     */
    public static MigratableImage openRbd(
            String location,
            boolean readOnly,
            ImageWatcher watcher,
            MigratableImage.@Nullable Geometry detached)
            throws IOException {
        return RbdImage.forVm(rbdName(location), environment, readOnly, watcher, detached);
    }

    private static RbdName rbdName(String location) throws ImageException {
        try {
            return RbdName.parse(location);
        } catch (IllegalArgumentException e) {
            throw new ImageException(String.valueOf(e.getMessage()));
        }
    }

    /**
     * The format recorded beside an image, or what the URI says; null if there is none.
     *
     * @see #recorded(Path)
     */
    public static @Nullable ImageFormat recorded(String location) {
        ImageFormat remote = remoteFormat(location);
        return remote != null ? remote : recorded(Path.of(location));
    }

    /**
     * Connects to an export of an NBD server.
     *
     * @param uri {@code nbd://HOST[:PORT]/EXPORT} or {@code nbd+unix:///EXPORT?socket=PATH}
     */
    public static DiskImage openNbd(String uri, boolean readOnly) throws IOException {
        return NbdImage.open(uri, readOnly);
    }

    /** Makes an empty image, as {@link #createRaw} or {@link #createQcow2} does. */
    public static void create(
            Path path, ImageFormat format, long size, int clusterSize, int version)
            throws IOException {
        switch (format) {
            case RAW -> createRaw(path, size);
            case QCOW2 -> createQcow2(path, size, clusterSize, version);
            case LAYERS -> throw new ImageException("a layered disk cannot be created empty");
            case NBD -> throw new ImageException("an nbd export cannot be created");
            case RBD ->
                    throw new ImageException("an rbd image is named rbd:POOL/IMAGE, not by a file");
        }
    }

    /** Makes an empty raw image of a size in bytes; the file must not exist. */
    public static void createRaw(Path path, long size) throws IOException {
        Files.createFile(path);
        boolean done = false;
        try (DiskImage image = RawImage.open(path, ImageOptions.WRITABLE)) {
            image.resize(size);
            done = true;
        } finally {
            if (!done) {
                Files.deleteIfExists(path);
            }
        }
    }

    /**
     * Makes an empty qcow2 image; the file must not exist.
     *
     * @param size bytes
     * @param clusterSize bytes, a power of two from 4096 to 2 MiB
     * @param version 2 or 3
     */
    public static void createQcow2(Path path, long size, int clusterSize, int version)
            throws IOException {
        if (Integer.bitCount(clusterSize) != 1 || clusterSize < 4096 || clusterSize > 2 << 20) {
            throw new ImageException(
                    "the cluster size must be a power of two from 4096 to 2097152 bytes");
        }
        if (version != 2 && version != 3) {
            throw new ImageException("the qcow2 version must be 2 or 3");
        }
        Qcow2Image.create(path, size, Integer.numberOfTrailingZeros(clusterSize), version);
    }

    /**
     * Makes a qcow2 image that reads as another one until it is written; the file must not exist.
     * To open it, {@link ImageOptions#backing} must be set.
     *
     * @param base the other one, in a file, which must not change any more
     */
    public static void createOverlay(Path path, Path base, ImageFormat baseFormat)
            throws IOException {
        long size;
        try (DiskImage image = open(base, baseFormat, new ImageOptions(true, true))) {
            size = image.size();
        }
        byte[] start = Qcow2Header.overlay(size, 16, base.toAbsolutePath().toString(), baseFormat);
        Files.write(path, start, StandardOpenOption.CREATE_NEW);
    }

    /**
     * Creates a qcow2 overlay of a {@link MomentCopy}, for a machine that is restored from it; the
     * file must not exist. It is opened like any other overlay.
     *
     * @param copy untrusted: it may have been modified since it was created
     * @throws ImageException if it refers to files elsewhere, or its backing file has changed
     */
    public static void createOverlay(Path path, Path copy) throws IOException {
        CopyFiles.check(copy);
        createOverlay(path, copy, ImageFormat.QCOW2);
    }

    /**
     * Checks that a {@link MomentCopy} is based only on files beside it, and that they are
     * unchanged.
     *
     * @throws ImageException if not
     */
    public static void checkChain(Path copy) throws IOException {
        CopyFiles.check(copy);
    }

    /**
     * Makes an overlay look for its backing file beside itself, so that the two can be moved
     * together. The overlay must not be open.
     *
     * @param base the backing file's name, no longer than the name that the overlay stores now
     */
    public static void rebase(Path overlay, String base) throws IOException {
        try (ImageFile file = ImageFile.open(overlay, false)) {
            Qcow2Header.rename(file, base);
            file.force();
        }
    }

    /**
     * Fully validates an untrusted {@link MomentCopy}: the files it refers to, and its tables.
     *
     * @throws ImageException if it is invalid
     */
    public static void checkCopy(Path copy) throws IOException {
        CopyFiles.check(copy);
        try (DiskImage image = open(copy, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            long errors = check(image)[0];
            if (errors > 0) {
                throw new ImageException("its tables have %d errors".formatted(errors));
            }
        }
    }

    /**
     * Merges an untrusted chain of {@link MomentCopy} files into one overlay of the lowest backing
     * file, which is linked beside it.
     *
     * @throws ImageException on failure; the message is the end of an error message that says why
     */
    public static void merge(Path copy, Path to) throws IOException, InterruptedException {
        CopyFiles.check(copy);
        DiskImage image = open(copy, ImageFormat.QCOW2, new ImageOptions(true, true));
        try (CopyBeforeWrite still = new CopyBeforeWrite(image);
                MomentCopy merged = still.copyTo(to)) {
            merged.begin();
            merged.await();
        }
    }

    /**
     * Durably gives a complete image its final name. A file that has taken that name in the
     * meantime is not replaced.
     *
     * @param part its current name, which is free afterwards; on the same file system
     * @throws java.nio.file.FileAlreadyExistsException if a file with the new name exists
     */
    public static void place(Path part, Path name) throws IOException {
        try {
            Files.createLink(name, part);
            Files.delete(part);
        } catch (FileAlreadyExistsException e) {
            throw e;
        } catch (UnsupportedOperationException | IOException e) {
            // File systems of memory sticks have no links.
            Files.move(part, name);
        }
        Path folder = name.toAbsolutePath().getParent();
        if (folder != null) {
            try (FileChannel entries = FileChannel.open(folder, StandardOpenOption.READ)) {
                entries.force(true);
            } catch (IOException e) {
                // Not every host has folders that can be synchronised.
            }
        }
    }

    /**
     * Compares a qcow2 image's tables with its refcounts, for {@code image check}.
     *
     * @return errors, then leaked clusters; an image of another format has neither
     */
    public static long[] check(DiskImage image) throws IOException {
        if (image instanceof Qcow2Image q) {
            Qcow2Check.Result result = q.check();
            return new long[] {result.errors(), result.leaks()};
        }
        return new long[2];
    }

    /**
     * Records the format beside the content, where the guest cannot write; false if it cannot be.
     */
    public static boolean record(Path path, ImageFormat format) {
        try {
            UserDefinedFileAttributeView view =
                    Files.getFileAttributeView(path, UserDefinedFileAttributeView.class);
            if (view == null) {
                return false;
            }
            view.write(ATTRIBUTE, StandardCharsets.UTF_8.encode(format.toString()));
            return true;
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /** The recorded format, null if none is. */
    public static @Nullable ImageFormat recorded(Path path) {
        try {
            UserDefinedFileAttributeView view =
                    Files.getFileAttributeView(path, UserDefinedFileAttributeView.class);
            if (view == null || !view.list().contains(ATTRIBUTE)) {
                return null;
            }
            ByteBuffer value = ByteBuffer.allocate(16);
            view.read(ATTRIBUTE, value);
            return ImageFormat.of(StandardCharsets.UTF_8.decode(value.flip()).toString());
        } catch (IOException | UnsupportedOperationException | IllegalArgumentException e) {
            return null;
        }
    }
}
