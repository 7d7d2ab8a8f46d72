package io.queztl.docker.copy;

import io.queztl.guests.oci.DiskFolder;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A file, link, device or folder. A folder on a disk is read when it is first looked into. */
public final class BuildFile {
    /** Where a file comes from. */
    enum Origin {
        /** A disk, an archive or a download. */
        STORED,
        /** A folder that an archive does not list, although it has files in it. */
        IMPLIED,
        /** The instruction whose layer is being made. */
        CHANGED
    }

    /** The time of a file that an instruction invents, until it is written. */
    static final long NOW = Long.MIN_VALUE;

    private static final int FOLDER_MODE = 0755;

    private final Ext4Reader.Content content;
    private final Object identity;
    private FileNode node;
    private Origin origin;
    private @Nullable NavigableMap<String, BuildFile> children;
    private @Nullable DiskFolder disk;

    /**
     * @param identity equal for all hard links to one file; on a disk, the inode number
     */
    BuildFile(FileNode node, Ext4Reader.Content content, Object identity, Origin origin) {
        this.node = node;
        this.content = content;
        this.identity = identity;
        this.origin = origin;
    }

    /** A regular file of root's. */
    public static BuildFile regular(int mode, long size, Ext4Reader.Content content) {
        FileNode node = now(new FileNode(FileNode.Kind.FILE, mode)).holding(0, size);
        return new BuildFile(node, content, node, Origin.STORED);
    }

    static BuildFile folder(Owner owner, Origin origin) {
        FileNode node = now(new FileNode(FileNode.Kind.DIRECTORY, FOLDER_MODE));
        node.owned(FOLDER_MODE, owner.user(), owner.group());
        return new BuildFile(node, _ -> {}, node, origin);
    }

    private static FileNode now(FileNode node) {
        return node.changed(NOW, 0);
    }

    /** The root of a disk, which must stay open while the tree is used. */
    static BuildFile root(DiskFolder disk) throws IOException {
        BuildFile root = new BuildFile(disk.root(), _ -> {}, DiskFolder.ROOT, Origin.STORED);
        root.disk = disk;
        return root;
    }

    FileNode node() {
        return node;
    }

    Ext4Reader.Content content() {
        return content;
    }

    Object identity() {
        return identity;
    }

    Origin origin() {
        return origin;
    }

    /** Gives a folder another owner, mode and time; it keeps its files. */
    void describe(FileNode description, Origin from) {
        node = description;
        origin = from;
    }

    boolean isFolder() {
        return node.kind() == FileNode.Kind.DIRECTORY;
    }

    /** Whether this is an unused folder that only the guest needs, such as {@code /proc}. */
    boolean isAddedForGuest() throws IOException {
        return isFolder() && node.seconds() == DiskFolder.ADDED_SECONDS && children().isEmpty();
    }

    boolean isLink() {
        return node.kind() == FileNode.Kind.SYMBOLIC_LINK;
    }

    /** The files of a folder, by name; the map may be changed. */
    NavigableMap<String, BuildFile> children() throws IOException {
        if (children == null) {
            NavigableMap<String, BuildFile> read = new TreeMap<>();
            DiskFolder source = disk;
            if (source != null && isFolder()) {
                source.list(
                        (Long) identity,
                        (name, file, inode, bytes) -> {
                            BuildFile child = new BuildFile(file, bytes, inode, Origin.STORED);
                            child.disk = source;
                            read.put(name, child);
                        });
            }
            children = read;
        }
        return children;
    }

    /** The entries that have been read so far: an unread folder has no changes in it. */
    Map<String, BuildFile> knownChildren() {
        return children == null ? Map.of() : children;
    }
}
