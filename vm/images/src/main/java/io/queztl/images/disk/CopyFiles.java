package io.queztl.images.disk;

import io.queztl.linux.DataMap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The files of a {@link MomentCopy}: a qcow2, and beside it what that is an overlay of, named
 * without a folder, so that the two can be moved together.
 */
final class CopyFiles {
    /** The longest chain of copies: a restore adds one more overlay, and the limit is 16. */
    private static final int MAX_DEPTH = 14;

    private final Path file;

    /** What the copy is an overlay of, null if it has everything itself. */
    private @Nullable Path base;

    private final ImageFormat baseFormat;

    /** Whether the base is only here for this copy. */
    private final boolean ownBase;

    /** What may be shared as a whole, null if it may not. */
    private @Nullable ImageFile content;

    private CopyFiles(Path file, @Nullable Path base, ImageFormat baseFormat, boolean ownBase) {
        this.file = file;
        this.base = base;
        this.baseFormat = baseFormat;
        this.ownBase = ownBase;
    }

    /**
     * Links the image's backing file, or the image itself if it is read-only. That file is not
     * written while the image is open, and may later lose its own name. Whatever cannot be linked
     * is included in the copy.
     *
     * @throws ImageException if such an image cannot be copied
     */
    static CopyFiles of(DiskImage source, Path file) throws ImageException {
        checkFree(file);
        if (source instanceof RbdImage) {
            return new CopyFiles(file, null, ImageFormat.RAW, false);
        }
        DiskImage lowest = source instanceof Qcow2Image q ? q.lowest() : source;
        if (lowest instanceof LayeredImage layered) {
            Path link = base(file, ImageFormat.LAYERS);
            return new CopyFiles(file, link(layered, link) ? link : null, ImageFormat.LAYERS, true);
        }
        ImageFile content =
                switch (lowest) {
                    case RawImage raw -> raw.file();
                    case Qcow2Image qcow2 -> qcow2.file();
                    default -> throw new ImageException("it is not stored in a file");
                };
        ImageFormat format = lowest.format();
        Path link = base(file, format);
        boolean linked = lowest.readOnly() && content.link(link);
        CopyFiles files = new CopyFiles(file, linked ? link : null, format, true);
        files.content = !linked && lowest == source && canShare(content, link) ? content : null;
        return files;
    }

    /** Links all files of a disk, or none. */
    private static boolean link(LayeredImage disk, Path name) {
        List<Path> names = disk.names(name);
        for (int i = 0; i < names.size(); i++) {
            if (!disk.file(i).link(names.get(i))) {
                delete(names.subList(0, i));
                return false;
            }
        }
        return true;
    }

    /**
     * A copy over an earlier one beside it.
     *
     * @throws ImageException if there is a file of that name
     */
    static CopyFiles over(Path earlier, Path file) throws ImageException {
        checkFree(file);
        return new CopyFiles(file, earlier, ImageFormat.QCOW2, false);
    }

    private static Path base(Path file, ImageFormat format) {
        String name = file.getFileName().toString().replaceFirst("\\.qcow2$", "");
        return file.resolveSibling("%s.base.%s".formatted(name, format));
    }

    /** Tries it: so most of the image is on the disk, too, when it is done in earnest. */
    private static boolean canShare(ImageFile content, Path file) {
        try {
            boolean shared = content.share(file);
            Files.deleteIfExists(file);
            return shared;
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether it is worth to call {@link #share}. */
    boolean shareable() {
        return content != null;
    }

    /**
     * Clones the image's whole content on the host, if supported; the copy is then an overlay of
     * the clone. The image must not be written during the call.
     */
    boolean share(DiskImage image) throws IOException {
        ImageFile whole = content;
        if (whole == null) {
            return false;
        }
        image.flush();
        Path shared = base(file, baseFormat);
        if (whole.share(shared)) {
            base = shared;
            return true;
        }
        return false;
    }

    private static void checkFree(Path file) throws ImageException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new ImageException("the file %s already exists".formatted(file));
        }
    }

    /** Whether there is something that the copy is an overlay of. */
    boolean based() {
        return base != null;
    }

    /** Makes the copy, which has no data yet; of a size in bytes. */
    DiskImage create(long size) throws IOException {
        if (base == null) {
            Images.createQcow2(file, size, OldContent.UNIT, 3);
        } else {
            int bits = Integer.numberOfTrailingZeros(OldContent.UNIT);
            String name = base.getFileName().toString();
            byte[] start = Qcow2Header.overlay(size, bits, name, baseFormat);
            Files.write(file, start, StandardOpenOption.CREATE_NEW);
        }
        return Images.open(file, ImageFormat.QCOW2, new ImageOptions(false, based()));
    }

    /** The copy is whole: what {@link #check} compares is right, even if the clock was not. */
    void complete() throws IOException {
        for (Path each : base == null ? List.<Path>of() : ImageAccess.withParts(base)) {
            if (changed(each, file)) {
                Files.setLastModifiedTime(file, Files.getLastModifiedTime(each));
            }
        }
    }

    void delete() {
        delete(List.of(file));
        if (base != null && ownBase) {
            delete(ImageAccess.withParts(base));
        }
    }

    private static void delete(List<Path> files) {
        try {
            for (Path each : files) {
                Files.deleteIfExists(each);
                Files.deleteIfExists(DataMap.beside(each));
            }
        } catch (IOException e) {
            // The folder's creator deletes any files left in it.
        }
    }

    /**
     * Validates an untrusted copy: it must refer only to files beside it, and those must be
     * unchanged.
     *
     * @throws ImageException if not, with an error message that has no final full stop
     */
    static void check(Path file) throws IOException {
        Path copy = file;
        for (int depth = 0; depth < MAX_DEPTH; depth++) {
            Qcow2Header header = header(copy);
            String name = header.backing();
            if (name == null) {
                return;
            }
            Path base = copy.resolveSibling(name);
            if (name.contains("/") || !Files.isRegularFile(base, LinkOption.NOFOLLOW_LINKS)) {
                throw Qcow2Header.bad(
                        copy, "its backing file '%s' is not in the same folder".formatted(name));
            }
            ImageFormat format = ImageFormat.ofBacking(header.backingFormat());
            checkUnchanged(base, copy);
            if (format == ImageFormat.LAYERS) {
                for (String id : LayeredImage.parts(base)) {
                    checkUnchanged(LayeredImage.part(base, id), copy);
                }
            }
            if (format == ImageFormat.RAW || format == ImageFormat.LAYERS) {
                return;
            }
            copy = base;
        }
        throw Qcow2Header.bad(file, "its chain of backing files is too long");
    }

    private static void checkUnchanged(Path base, Path copy) throws IOException {
        if (changed(base, copy)
                && !Integer.valueOf(1).equals(Files.getAttribute(base, "unix:nlink"))) {
            throw new ImageException("the backing file of %s has been modified".formatted(copy));
        }
    }

    private static Qcow2Header header(Path file) throws IOException {
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new ImageException("the image %s does not exist".formatted(file));
        }
        try (ImageFile open = ImageFile.open(file, true)) {
            return Qcow2Header.read(open);
        }
    }

    /** Whether the base was written after the copy. */
    private static boolean changed(Path base, Path copy) throws IOException {
        FileTime written = Files.getLastModifiedTime(base);
        return written.compareTo(Files.getLastModifiedTime(copy)) > 0;
    }
}
