package io.queztl.images.ext4;

import static io.queztl.images.ext4.Ext4Geometry.BLOCK;
import static io.queztl.images.ext4.Ext4Geometry.BLOCKS_PER_GROUP;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.partition.DiskSlice;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.BitSet;

/**
 * Enlarges a file system of {@link Ext4Writer} and its disk, with one block written for each 16
 * GiB: the new groups are uninitialized, and their descriptors are in meta groups (Linux
 * documentation, filesystems/ext4, "Meta Block Groups"). Backups of the superblock and descriptors
 * are not written.
 */
public final class Ext4Growth {
    /** The size grows in steps of this many bytes. */
    public static final long STEP = (long) BLOCKS_PER_GROUP * BLOCK;

    /** The largest size, for block numbers of 31 bits. */
    public static final long MAX_BYTES = (8L << 40) - STEP;

    private static final int PER_BLOCK = BLOCK / Ext4Layout.DESCRIPTOR_BYTES;
    private static final int S_OVERHEAD = 0x248;

    private final DiskImage disk;
    private final Ext4Superblock old;
    private final ByteBuffer superblock;
    private final byte[] uuid;
    private final int oldGroups;
    private final int groups;
    private final int firstMetaGroup;
    private final int tableBlocks;

    private Ext4Growth(DiskImage disk, Ext4Superblock old, ByteBuffer superblock, int groups) {
        this.disk = disk;
        this.old = old;
        this.superblock = superblock;
        this.groups = groups;
        uuid = Arrays.copyOfRange(superblock.array(), Ext4Layout.S_UUID, Ext4Layout.S_UUID + 16);
        oldGroups = (int) old.groups();
        firstMetaGroup = (int) Math.min(old.firstMetaGroup(), Math.ceilDiv(oldGroups, PER_BLOCK));
        tableBlocks = (int) (old.inodesPerGroup() * old.inodeSize() / BLOCK);
    }

    /**
     * Enlarges a file system. One that is large enough, was not unmounted, or has another layout
     * stays as it is.
     *
     * @param bytes rounded down to {@link #STEP}
     */
    public static void grow(DiskImage disk, long bytes) throws IOException {
        DiskSlice slice = DiskSlice.of(disk);
        if (!Ext4Superblock.matches(slice)) {
            return;
        }
        Ext4Superblock old = Ext4Superblock.read(slice);
        ByteBuffer raw = read(disk, Ext4Layout.SUPERBLOCK_AT, Ext4Layout.SUPERBLOCK_BYTES);
        int groups = (int) (Math.min(bytes, MAX_BYTES) / STEP);
        // Linux adds features of its own that need no attention here, but none for checksums.
        int checksums = Ext4Layout.RO_DESCRIPTOR_CHECKSUMS | Ext4Layout.RO_SPARSE_SUPER;
        int usual = Ext4Layout.INCOMPAT_FILE_TYPE | Ext4Layout.INCOMPAT_EXTENTS;
        if (groups > old.groups()
                && old.blockSize() == BLOCK
                && old.blocksPerGroup() == BLOCKS_PER_GROUP
                && old.inodesPerGroup() <= BLOCKS_PER_GROUP
                && old.inodeSize() == Ext4Layout.INODE_BYTES
                && (old.incompatible() & ~Ext4Layout.INCOMPAT_META_GROUPS) == usual
                && (raw.getInt(Ext4Layout.S_READ_ONLY_COMPATIBLE) & checksums) == checksums) {
            new Ext4Growth(disk, old, raw, groups).grow();
        }
    }

    /** Whether a file system was unmounted, without which it cannot grow. */
    public static boolean isUnmounted(DiskImage disk) throws IOException {
        return !Ext4Superblock.read(DiskSlice.of(disk)).has(Ext4Layout.INCOMPAT_RECOVER);
    }

    private static ByteBuffer read(DiskImage disk, long at, int bytes) throws IOException {
        byte[] content = new byte[bytes];
        disk.read(at, MemorySegment.ofArray(content));
        return ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void write(long at, byte[] content) throws IOException {
        disk.write(at, MemorySegment.ofArray(content));
    }

    /** Until the superblock is written, the file system is valid with its former size. */
    private void grow() throws IOException {
        disk.resize(Math.max(disk.size(), groups * STEP));
        long free = 0;
        for (int first = oldGroups; first < groups; first += PER_BLOCK - first % PER_BLOCK) {
            int count = Math.min(groups - first, PER_BLOCK - first % PER_BLOCK);
            ByteBuffer descriptors = ByteBuffer.allocate(count * Ext4Layout.DESCRIPTOR_BYTES);
            for (int group = first; group < first + count; group++) {
                descriptors.put(descriptor(group));
                free += BLOCKS_PER_GROUP - takenBlocks(group);
            }
            write(descriptorAt(first), descriptors.array());
        }
        BitSet last = new BitSet();
        last.set(0, takenBlocks(groups - 1));
        write(blockBitmap(groups - 1) * BLOCK, Arrays.copyOf(last.toByteArray(), BLOCK));
        disk.flush();
        int inodes = (int) ((groups - oldGroups) * old.inodesPerGroup());
        add(Ext4Layout.S_INODES, inodes);
        add(Ext4Layout.S_FREE_INODES, inodes);
        add(Ext4Layout.S_FREE_BLOCKS, (int) free);
        superblock.putInt(Ext4Layout.S_BLOCKS, groups * BLOCKS_PER_GROUP).putInt(S_OVERHEAD, 0);
        superblock.putInt(Ext4Layout.S_FIRST_META_GROUP, firstMetaGroup);
        superblock.putInt(
                Ext4Layout.S_INCOMPATIBLE, old.incompatible() | Ext4Layout.INCOMPAT_META_GROUPS);
        completeLastGroup();
        write(Ext4Layout.SUPERBLOCK_AT, superblock.array());
    }

    private void add(int field, int amount) {
        superblock.putInt(field, superblock.getInt(field) + amount);
    }

    /** Frees the blocks by which the formerly last group was short. */
    private void completeLastGroup() throws IOException {
        int group = oldGroups - 1;
        int had = (int) (old.blocks() - (long) group * BLOCKS_PER_GROUP);
        if (had == BLOCKS_PER_GROUP) {
            return;
        }
        ByteBuffer descriptor = read(disk, descriptorAt(group), Ext4Layout.DESCRIPTOR_BYTES);
        long at = Integer.toUnsignedLong(descriptor.getInt(Ext4Layout.G_BLOCK_BITMAP)) * BLOCK;
        BitSet taken = BitSet.valueOf(read(disk, at, BLOCK));
        taken.clear(had, BLOCKS_PER_GROUP);
        write(at, Arrays.copyOf(taken.toByteArray(), BLOCK));
        descriptor.putShort(
                Ext4Layout.G_FREE_BLOCKS, (short) (BLOCKS_PER_GROUP - taken.cardinality()));
        write(descriptorAt(group), Ext4Writer.withChecksum(descriptor, uuid, group));
        add(Ext4Layout.S_FREE_BLOCKS, BLOCKS_PER_GROUP - had);
    }

    private static int superblocks(int group) {
        return Ext4Geometry.hasSuperblock(group) ? 1 : 0;
    }

    private long descriptorAt(int group) {
        int first = group - group % PER_BLOCK;
        long block =
                group / PER_BLOCK < firstMetaGroup
                        ? 1 + group / PER_BLOCK
                        : (long) first * BLOCKS_PER_GROUP + superblocks(first);
        return block * BLOCK + (long) (group % PER_BLOCK) * Ext4Layout.DESCRIPTOR_BYTES;
    }

    /** The blocks at a group's start that are reserved for the superblock and descriptors. */
    private int headBlocks(int group) {
        if (group / PER_BLOCK < firstMetaGroup) {
            return superblocks(group) * (1 + firstMetaGroup);
        }
        int place = group % PER_BLOCK;
        return superblocks(group) + (place <= 1 || place == PER_BLOCK - 1 ? 1 : 0);
    }

    private int takenBlocks(int group) {
        return headBlocks(group) + 2 + tableBlocks;
    }

    private long blockBitmap(int group) {
        return (long) group * BLOCKS_PER_GROUP + headBlocks(group);
    }

    private byte[] descriptor(int group) {
        ByteBuffer d =
                ByteBuffer.allocate(Ext4Layout.DESCRIPTOR_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        int bitmap = (int) blockBitmap(group);
        // The last group must have its bitmap.
        int flags =
                Ext4Layout.GROUP_TABLE_ZEROED
                        | Ext4Layout.GROUP_INODES_UNUSED
                        | (group < groups - 1 ? Ext4Layout.GROUP_BLOCKS_UNUSED : 0);
        d.putInt(Ext4Layout.G_BLOCK_BITMAP, bitmap).putInt(Ext4Layout.G_INODE_BITMAP, bitmap + 1);
        d.putInt(Ext4Layout.G_INODE_TABLE, bitmap + 2).putShort(Ext4Layout.G_FLAGS, (short) flags);
        d.putShort(Ext4Layout.G_FREE_BLOCKS, (short) (BLOCKS_PER_GROUP - takenBlocks(group)));
        d.putShort(Ext4Layout.G_FREE_INODES, (short) old.inodesPerGroup());
        d.putShort(Ext4Layout.G_UNUSED_INODES, (short) old.inodesPerGroup());
        return Ext4Writer.withChecksum(d, uuid, group);
    }
}
