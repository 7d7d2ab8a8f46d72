package io.queztl.guests.oci;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.ext4.Ext4Survey;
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

/** Reads files from the disk of an image or a stopped VM, also as tar archives. */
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

    /** Opens a disk read-only. */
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

    /** Encodes a path as {@link #archive} expects names: one character per byte. */
    public static String bytes(String path) {
        return new String(path.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    /** Whether the path is a folder, or a link to one. */
    public boolean isFolder(String path) throws IOException {
        return files.isDirectory(bytes(path));
    }

    /** Returns a file's metadata without following a final link; null if it does not exist. */
    public @Nullable FileNode find(String path) throws IOException {
        FileNode[] found = new FileNode[1];
        try {
            files.visit(
                    bytes(path),
                    (below, file, inode, content) -> {
                        found[0] = file;
                        throw new StopTraversal();
                    });
        } catch (StopTraversal e) {
            return found[0];
        }
        return null;
    }

    /** Reads a regular file of at most {@code most} bytes; returns null if it does not exist. */
    byte @Nullable [] read(String path, int most) throws IOException {
        return files.read(bytes(path), most);
    }

    /** Returns the metadata of the root folder. */
    public FileNode root() throws IOException {
        return Objects.requireNonNull(find("/"));
    }

    /**
     * Visits the entries of a folder, sorted by name. Each folder can be listed only once, because
     * a damaged disk could contain a cycle.
     *
     * @param folder {@link #ROOT}, or an inode number that this method has reported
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

    /** Visits all files, each directory before its contents. Paths have one character per byte. */
    void visit(Ext4Reader.Visitor visitor) throws IOException {
        boolean _ = files.visit("/", visitor);
    }

    /** Like {@link #visit}, without the contents of the folders that have these inode numbers. */
    void visitExcept(Set<Long> skipped, Ext4Reader.Visitor visitor) throws IOException {
        files.visitExcept(skipped::contains, visitor);
    }

    /** Compares the files' inodes with those of an earlier state, if one is given. */
    Ext4Survey survey(@Nullable DiskFolder earlier) throws IOException {
        return new Ext4Survey(files, earlier == null ? null : earlier.files);
    }

    /** Ends a traversal after the first file. */
    private static final class StopTraversal extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** Adjusts the archive entry of a file. */
    @FunctionalInterface
    public interface Change {
        /** Changes owner or permissions of an entry. */
        void apply(TarArchiveEntry entry);
    }

    /** Returns the total size of the files in a folder. */
    public long size(String path) throws IOException {
        Map<Long, Long> sizes = new HashMap<>();
        files.visit(bytes(path), (below, file, inode, content) -> sizes.put(inode, file.size()));
        return sizes.values().stream().mapToLong(Long::longValue).sum();
    }

    /**
     * Writes a file, or a folder recursively, to an archive.
     *
     * @param name its name in the archive; empty to write only the folder's contents
     * @return false if the path does not exist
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
                    write(entry, file, content, tar);
                });
    }

    /** Writes a file to an archive; a hard link has only its header. */
    public static void write(
            TarArchiveEntry entry,
            FileNode file,
            Ext4Reader.Content content,
            TarArchiveOutputStream tar)
            throws IOException {
        if (entry.isLink()) {
            tar.putArchiveEntry(entry);
        } else {
            TarAttributes.write(file.attributes(), tar);
            tar.putArchiveEntry(entry);
            content.copy(tar);
        }
        tar.closeArchiveEntry();
    }

    /** Opens an archive in a format that busybox can read, too. */
    public static TarArchiveOutputStream archive(OutputStream out) {
        TarArchiveOutputStream tar = new TarArchiveOutputStream(out, "ISO-8859-1");
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_GNU);
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_STAR);
        return tar;
    }

    /**
     * Creates the archive header of a file.
     *
     * @param other an earlier hard link to it in the archive, or null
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
