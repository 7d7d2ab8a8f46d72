package io.queztl.images.ext4;

import io.queztl.images.tree.FileNode;
import java.nio.ByteBuffer;

/**
 * An inode as it is on the disk.
 *
 * @param number its number
 * @param mode type and permissions
 * @param size bytes
 * @param flags how its content is stored
 * @param block the 60 bytes that say where the content is, or that are it
 * @param user number of the owner
 * @param group number of the group
 * @param modified seconds since 1970
 * @param more what it has behind the fields that all have: its extended attributes are there
 * @param attributes the number of a block with more of those; 0 for none
 */
record Ext4Inode(
        long number,
        int mode,
        long size,
        int flags,
        ByteBuffer block,
        int user,
        int group,
        long modified,
        ByteBuffer more,
        long attributes) {
    static Ext4Inode of(long number, ByteBuffer b) {
        int mode = b.getShort(Ext4Layout.I_MODE) & 0xffff;
        long size =
                Integer.toUnsignedLong(b.getInt(Ext4Layout.I_SIZE))
                        | (long) b.getInt(Ext4Layout.I_SIZE_HIGH) << 32;
        ByteBuffer block = b.slice(Ext4Layout.I_BLOCK, Ext4Layout.I_BLOCK_BYTES).order(b.order());
        return new Ext4Inode(
                number,
                mode,
                size,
                b.getInt(Ext4Layout.I_FLAGS),
                block,
                halves(b, Ext4Layout.I_USER, Ext4Layout.I_USER_HIGH),
                halves(b, Ext4Layout.I_GROUP, Ext4Layout.I_GROUP_HIGH),
                b.getInt(Ext4Layout.I_MODIFY_TIME),
                b.slice(Ext4Layout.INODE_OLD_BYTES, b.limit() - Ext4Layout.INODE_OLD_BYTES)
                        .order(b.order()),
                Integer.toUnsignedLong(b.getInt(Ext4Layout.I_ATTRIBUTE_BLOCK))
                        | (b.getShort(Ext4Layout.I_ATTRIBUTE_BLOCK_HIGH) & 0xffffL) << 32);
    }

    private static int halves(ByteBuffer b, int low, int high) {
        return b.getShort(low) & 0xffff | b.getShort(high) << 16;
    }

    /**
     * All about it, but for its content and extended attributes.
     *
     * @param target of a symbolic link
     */
    FileNode node(String target) {
        FileNode.Kind kind =
                switch (mode & Ext4Layout.TYPE_MASK) {
                    case Ext4Layout.TYPE_DIRECTORY -> FileNode.Kind.DIRECTORY;
                    case Ext4Layout.TYPE_LINK -> FileNode.Kind.SYMBOLIC_LINK;
                    case Ext4Layout.TYPE_CHARACTER -> FileNode.Kind.CHARACTER_DEVICE;
                    case Ext4Layout.TYPE_BLOCK -> FileNode.Kind.BLOCK_DEVICE;
                    case Ext4Layout.TYPE_FIFO -> FileNode.Kind.FIFO;
                    case Ext4Layout.TYPE_SOCKET -> FileNode.Kind.SOCKET;
                    default -> FileNode.Kind.FILE;
                };
        // Of the two ways to write a device's numbers the older one comes first (linux/kdev_t.h).
        boolean isDevice = is(Ext4Layout.TYPE_CHARACTER) || is(Ext4Layout.TYPE_BLOCK);
        int old = isDevice ? block.getInt(0) : 0;
        int device = isDevice ? block.getInt(4) : 0;
        return new FileNode(kind, mode)
                .owned(mode, user, group)
                .changed(modified, 0)
                .pointingTo(target)
                .device(
                        old != 0 ? old >> 8 & 0xff : device >> 8 & 0xfff,
                        old != 0 ? old & 0xff : device & 0xff | device >> 12 & 0xfff00)
                .holding(0, file() ? size : 0);
    }

    private boolean is(int type) {
        return (mode & Ext4Layout.TYPE_MASK) == type;
    }

    boolean directory() {
        return is(Ext4Layout.TYPE_DIRECTORY);
    }

    boolean file() {
        return is(Ext4Layout.TYPE_FILE);
    }

    boolean link() {
        return is(Ext4Layout.TYPE_LINK);
    }

    boolean has(int flag) {
        return (flags & flag) != 0;
    }
}
