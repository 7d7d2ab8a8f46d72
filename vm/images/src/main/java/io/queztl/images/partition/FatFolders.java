package io.queztl.images.partition;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Lists the folders of a FAT12, FAT16 or FAT32 file system (Microsoft's FAT specification 1.03), by
 * their short names. Corruption causes a {@link DiskFormatException}.
 */
public final class FatFolders {
    private static final int ENTRY_BYTES = 32;
    private static final int MAX_FOLDER_BYTES = 65_536 * ENTRY_BYTES;
    private static final int FIRST_CLUSTER = 2;
    private static final int DELETED = 0xe5;

    /** Also set in the parts of a long name. */
    private static final int LABEL = 0x08;

    private static final int FOLDER = 0x10;

    /**
     * A file or a folder.
     *
     * @param name in capitals, such as {@code GRUBX64.EFI}
     */
    public record Entry(String name, boolean isFolder, long cluster) {}

    private final DiskSlice disk;
    private final int clusterBytes;
    private final long table;
    private final long root;
    private final int rootBytes;
    private final long rootCluster;
    private final long clusters;
    private final int bits;

    /** Reads the boot sector. */
    public FatFolders(DiskSlice disk) throws IOException {
        this.disk = disk;
        ByteBuffer boot = disk.read(0, PartitionTable.SECTOR);
        int sector = boot.getChar(11);
        clusterBytes = sector * Byte.toUnsignedInt(boot.get(13));
        if (sector < PartitionTable.SECTOR || Integer.bitCount(clusterBytes) != 1) {
            throw new DiskFormatException("it is no FAT file system");
        }
        table = (long) boot.getChar(14) * sector;
        root = table + Byte.toUnsignedInt(boot.get(16)) * count(boot, 22, 36) * sector;
        rootBytes = Math.ceilDiv(boot.getChar(17) * ENTRY_BYTES, sector) * sector;
        rootCluster = Integer.toUnsignedLong(boot.getInt(44));
        clusters = (count(boot, 19, 32) * sector - root - rootBytes) / clusterBytes;
        bits = rootBytes == 0 ? 32 : clusters < 4085 ? 12 : 16;
    }

    /** A count has a field of 16 bits, which is 0 if that of 32 bits applies. */
    private static long count(ByteBuffer boot, int small, int large) {
        return boot.getChar(small) != 0
                ? boot.getChar(small)
                : Integer.toUnsignedLong(boot.getInt(large));
    }

    /** Lists the top folder. */
    public List<Entry> list() throws IOException {
        if (bits == 32) {
            return list(new Entry("", true, rootCluster));
        }
        List<Entry> entries = new ArrayList<>();
        add(disk.read(root, rootBytes), entries);
        return entries;
    }

    /** Lists a folder, without "." and "..". A file has no entries. */
    public List<Entry> list(Entry folder) throws IOException {
        List<Entry> entries = new ArrayList<>();
        long cluster = folder.isFolder() ? folder.cluster() : 0;
        for (int bytes = 0; cluster >= FIRST_CLUSTER && cluster < FIRST_CLUSTER + clusters; ) {
            bytes += clusterBytes;
            if (bytes > MAX_FOLDER_BYTES) {
                throw new DiskFormatException("a folder has no end");
            }
            long start = root + rootBytes + (cluster - FIRST_CLUSTER) * clusterBytes;
            cluster = add(disk.read(start, clusterBytes), entries) ? next(cluster) : 0;
        }
        return entries;
    }

    private long next(long cluster) throws IOException {
        int field = disk.read(table + cluster * bits / Byte.SIZE, Integer.BYTES).getInt(0);
        return field >>> cluster * bits % Byte.SIZE & (1 << Math.min(bits, 28)) - 1;
    }

    /** Returns false at the folder's end. */
    private boolean add(ByteBuffer part, List<Entry> entries) {
        for (int at = 0; at < part.capacity(); at += ENTRY_BYTES) {
            int first = Byte.toUnsignedInt(part.get(at));
            int attributes = part.get(at + 11);
            if (first == 0) {
                return false;
            }
            if (first != DELETED && first != '.' && (attributes & LABEL) == 0) {
                String extension = text(part, at + 8, 3);
                String name = text(part, at, 8) + (extension.isEmpty() ? "" : "." + extension);
                long high = bits == 32 ? part.getChar(at + 20) : 0;
                long cluster = high << Character.SIZE | part.getChar(at + 26);
                entries.add(new Entry(name, (attributes & FOLDER) != 0, cluster));
            }
        }
        return true;
    }

    private static String text(ByteBuffer part, int at, int bytes) {
        return new String(part.array(), at, bytes, StandardCharsets.ISO_8859_1).stripTrailing();
    }
}
