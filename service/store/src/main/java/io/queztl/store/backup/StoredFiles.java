package io.queztl.store.backup;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.partition.Partition;
import io.queztl.images.partition.PartitionTable;
import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.util.Objects;

/**
 * The files of one volume or disk in a backup. Only what is visited is read. Paths have one
 * character per byte.
 */
public interface StoredFiles {
    /** Takes files, a folder before what is in it. */
    @FunctionalInterface
    interface Visitor {
        /** The path is relative to the starting point, whose own is empty. */
        void visit(String path, FileNode file, Ext4Reader.Content content) throws IOException;
    }

    /**
     * Passes on a file, or a folder and its entries.
     *
     * @param recursive also all that is below those
     * @return false if nothing has the path
     */
    boolean visit(String path, boolean recursive, Visitor visitor) throws IOException;

    /** Returns those of a folder volume. */
    static StoredFiles of(Repository repository, Manifest.Folder folder) throws IOException {
        if (!folder.indexed()) {
            throw new IOException(
                    "an earlier Queztl has stored volume '%s' without a list of its files; restore it with --volume"
                            .formatted(folder.name()));
        }
        return FolderTree.read(repository, folder.data());
    }

    /** Returns those of a disk's file system, or of its largest partition with ext4. */
    static StoredFiles of(DiskImage image) throws IOException {
        DiskSlice disk = DiskSlice.of(image);
        DiskSlice largest = null;
        for (Partition partition : PartitionTable.read(disk).partitions()) {
            DiskSlice slice = disk.slice(partition.start(), partition.bytes());
            if (Ext4Reader.matches(slice) && (largest == null || slice.size() > largest.size())) {
                largest = slice;
            }
        }
        if (largest == null && !Ext4Reader.matches(disk)) {
            throw new IOException(
                    "the disk has no ext2, ext3 or ext4 file system; restore a copy of the VM with --name");
        }
        Ext4Reader reader = Ext4Reader.open(Objects.requireNonNullElse(largest, disk));
        return (path, recursive, visitor) ->
                reader.visit(
                        path,
                        _ -> !recursive,
                        (below, file, inode, content) -> {
                            visitor.visit(below, file, content);
                            if (!recursive && file.kind() == FileNode.Kind.DIRECTORY) {
                                reader.visitEntries(
                                        inode,
                                        (name, entry, _, data) -> visitor.visit(name, entry, data));
                            }
                        });
    }
}
