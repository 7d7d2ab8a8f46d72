package io.queztl.guests.oci;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.tree.FileNode;
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.jspecify.annotations.Nullable;

/** Files on the disk of an image, or of a VM that does not run, as tar archives. */
public final class DiskFolder implements Closeable {
    /** The inode number of the root folder. */
    public static final long ROOT = 2;

    /** The modification time that marks the folders which Queztl adds to an image for its guest. */
    public static final long ADDED_SECONDS = 2;

    private final Set<Long> listed = new HashSet<>();
    private final DiskImage image;
    private final Ext4Reader files;

    private DiskFolder(DiskImage image) throws IOException {
        this.image = image;
        files = Ext4Reader.open(DiskSlice.of(image));
    }

    /** Opens it for reading. */
    public static DiskFolder open(DiskConfig disk) throws IOException {
        DiskImage image =
                Images.open(disk.location(), disk.format(), new ImageOptions(true, disk.overlay()));
        try {
            return new DiskFolder(image);
        } catch (IOException e) {
            image.close();
            throw e;
        }
    }

    /** A path as {@link #archive} takes names: one character for each byte. */
    public static String bytes(String path) {
        return new String(path.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    /** Whether there is a folder of that path, be it by a link. */
    public boolean isFolder(String path) throws IOException {
        return files.isDirectory(bytes(path));
    }

    /** About a file, which may be a link; null if there is none. */
    public @Nullable FileNode find(String path) throws IOException {
        FileNode[] found = new FileNode[1];
        try {
            files.visit(
                    bytes(path),
                    (below, file, inode, content) -> {
                        found[0] = file;
                        throw new Enough();
                    });
        } catch (Enough e) {
            return found[0];
        }
        return null;
    }

    /** The bytes of a regular file of at most so many; null if there is none. */
    byte @Nullable [] read(String path, int most) throws IOException {
        return files.read(bytes(path), most);
    }

    /** The description of the root folder. */
    public FileNode root() throws IOException {
        return Objects.requireNonNull(find("/"));
    }

    /**
     * Passes on the entries of a folder, by name. Each folder can be listed once: a damaged disk
     * could have one within itself.
     *
     * @param folder {@link #ROOT}, or an inode number that this method has passed on
     */
    public void list(long folder, Ext4Reader.Visitor visitor) throws IOException {
        if (!listed.add(folder)) {
            throw new IOException("its file system is damaged: a folder has two names");
        }
        files.visitEntries(
                folder,
                (name, file, inode, content) -> {
                    if (folder != ROOT || !name.equals("lost+found")) {
                        visitor.visit(name, file, inode, content);
                    }
                });
    }

    /** Takes a file: its path, empty for the root, with one character for each byte. */
    @FunctionalInterface
    interface Visitor {
        void visit(String path, FileNode file) throws IOException;
    }

    /** Passes on all files, a directory before what is in it. */
    void visit(Visitor visitor) throws IOException {
        boolean _ = files.visit("/", (path, file, inode, content) -> visitor.visit(path, file));
    }

    /** The first file was all that was wanted. */
    private static final class Enough extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** How an archive has a file of the disk. */
    @FunctionalInterface
    public interface Change {
        /** Changes owner or permissions of an entry. */
        void apply(TarArchiveEntry entry);
    }

    /** How many bytes the files of a folder have. */
    public long size(String path) throws IOException {
        Map<Long, Long> sizes = new HashMap<>();
        files.visit(bytes(path), (below, file, inode, content) -> sizes.put(inode, file.size()));
        return sizes.values().stream().mapToLong(Long::longValue).sum();
    }

    /**
     * Writes a file, or a folder with all that is in it.
     *
     * @param name in the archive; an empty one for what is in the folder only
     * @return false if there is none
     */
    public boolean copy(String path, String name, TarArchiveOutputStream tar, Change change)
            throws IOException {
        Map<Long, String> names = new HashMap<>();
        String first = bytes(name);
        return files.visit(
                bytes(path),
                (below, file, inode, content) -> {
                    if (path.equals("/") && below.matches("lost\\+found(/.*)?")) {
                        return; // it belongs to the file system
                    }
                    String whole =
                            below.isEmpty() || first.isEmpty()
                                    ? first + below
                                    : first + "/" + below;
                    if (whole.isEmpty() || file.kind() == FileNode.Kind.SOCKET) {
                        return;
                    }
                    String other = names.putIfAbsent(inode, whole);
                    TarArchiveEntry entry = entry(whole, file, other);
                    change.apply(entry);
                    if (!entry.isLink()) {
                        TarAttributes.write(file.attributes(), tar);
                    }
                    tar.putArchiveEntry(entry);
                    if (other == null) {
                        content.copy(tar);
                    }
                    tar.closeArchiveEntry();
                });
    }

    /** An archive in the forms that busybox reads, too. */
    public static TarArchiveOutputStream archive(OutputStream out) {
        TarArchiveOutputStream tar = new TarArchiveOutputStream(out, "ISO-8859-1");
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_GNU);
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_STAR);
        return tar;
    }

    /**
     * The header of a file in an archive.
     *
     * @param other another name that it has there; null if this is the first one
     */
    public static TarArchiveEntry entry(String name, FileNode file, @Nullable String other) {
        byte type =
                switch (file.kind()) {
                    case DIRECTORY -> TarConstants.LF_DIR;
                    case SYMBOLIC_LINK -> TarConstants.LF_SYMLINK;
                    case CHARACTER_DEVICE -> TarConstants.LF_CHR;
                    case BLOCK_DEVICE -> TarConstants.LF_BLK;
                    case FIFO -> TarConstants.LF_FIFO;
                    case FILE, SOCKET -> TarConstants.LF_NORMAL;
                };
        boolean directory = type == TarConstants.LF_DIR;
        TarArchiveEntry entry =
                new TarArchiveEntry(
                        directory ? name + "/" : name,
                        other != null && !directory ? TarConstants.LF_LINK : type);
        entry.setMode(file.permissions());
        entry.setIds(file.user(), file.group());
        entry.setModTime(file.seconds() * 1000);
        if (other != null && !directory) {
            entry.setLinkName(other);
        } else if (file.kind() == FileNode.Kind.SYMBOLIC_LINK) {
            entry.setLinkName(file.target());
        } else if (file.kind() == FileNode.Kind.FILE) {
            entry.setSize(file.size());
        }
        entry.setDevMajor(file.major());
        entry.setDevMinor(file.minor());
        return entry;
    }

    @Override
    public void close() throws IOException {
        image.close();
    }
}
