package io.queztl.images.archive;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Writes a few files as a FAT16 file system (ECMA-107), such as the partition that UEFI boots from.
 * Nothing is written where nothing is, so a sparse file stays sparse.
 */
public final class FatWriter {
    private static final int SECTOR = 512;
    private static final int CLUSTER_SECTORS = 4;
    private static final int CLUSTER = CLUSTER_SECTORS * SECTOR;
    private static final int ENTRY_BYTES = 32;
    private static final int ROOT_ENTRIES = 512;
    private static final int ROOT_SECTORS = ROOT_ENTRIES * ENTRY_BYTES / SECTOR;
    private static final int FIRST_CLUSTER = 2;

    /** With fewer or more it would be taken for a FAT12 or FAT32. */
    private static final int MIN_CLUSTERS = 4085;

    private static final int MAX_CLUSTERS = 65_524;

    private static final int LAST = 0xffff;
    private static final int LABEL = 0x08;
    private static final int DIRECTORY = 0x10;
    private static final int FILE = 0x20;

    /** The first of January 1980, the first day that there is. */
    private static final short DAY = 1 << 5 | 1;

    private final FileChannel out;
    private final long start;
    private final int sectors;
    private final TreeMap<String, byte[]> files;
    private final int tableSectors;
    private final ByteBuffer table;
    private int next = FIRST_CLUSTER;

    private FatWriter(FileChannel out, long start, long bytes, Map<String, byte[]> files)
            throws IOException {
        this.out = out;
        this.start = start;
        this.files = new TreeMap<>(files);
        sectors = Math.toIntExact(bytes / SECTOR);
        tableSectors = (sectors / CLUSTER_SECTORS + FIRST_CLUSTER) * 2 / SECTOR + 1;
        table = buffer(tableSectors * SECTOR);
        if (clusters() < MIN_CLUSTERS || clusters() > MAX_CLUSTERS) {
            throw new IOException("invalid FAT16 size of %d bytes".formatted(bytes));
        }
    }

    /**
     * Writes it into a file that has nothing there yet.
     *
     * @param start where it begins, in bytes: a multiple of 512
     * @param bytes its size
     * @param label its name, at most 11 capital letters and digits
     * @param files contents by path, such as {@code EFI/BOOT/BOOTX64.EFI}: capital letters and
     *     digits, at most eight and three of them
     */
    public static void write(
            FileChannel out, long start, long bytes, String label, Map<String, byte[]> files)
            throws IOException {
        FatWriter writer = new FatWriter(out, start, bytes, files);
        ByteBuffer root = buffer(ROOT_ENTRIES * ENTRY_BYTES);
        entry(root, padded(label, 11), LABEL, 0, 0);
        writer.directory(root, "", 0);
        writer.table.putShort(0, (short) 0xfff8).putShort(2, (short) LAST);
        writer.at(0, writer.bootSector(label));
        for (int i = 0; i < 2; i++) {
            writer.at(1 + (long) i * writer.tableSectors, writer.table.duplicate());
        }
        writer.at(1 + 2L * writer.tableSectors, root.clear());
    }

    private static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static byte[] padded(String text, int length) {
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        int before = bytes.length;
        bytes = Arrays.copyOf(bytes, length);
        Arrays.fill(bytes, Math.min(before, length), length, (byte) ' ');
        return bytes;
    }

    private int firstDataSector() {
        return 1 + 2 * tableSectors + ROOT_SECTORS;
    }

    private int clusters() {
        return (sectors - firstDataSector()) / CLUSTER_SECTORS;
    }

    private void at(long sector, ByteBuffer bytes) throws IOException {
        long at = start + sector * SECTOR;
        while (bytes.hasRemaining()) {
            at += out.write(bytes, at);
        }
    }

    private ByteBuffer bootSector(String label) {
        ByteBuffer b = buffer(SECTOR);
        b.put(0, new byte[] {(byte) 0xeb, 0x3c, (byte) 0x90}).put(3, padded("QUEZTL", 8));
        b.putShort(11, (short) SECTOR).put(13, (byte) CLUSTER_SECTORS);
        b.putShort(14, (short) 1).put(16, (byte) 2).putShort(17, (short) ROOT_ENTRIES);
        if (sectors <= 0xffff) {
            b.putShort(19, (short) sectors);
        } else {
            b.putInt(32, sectors);
        }
        b.put(21, (byte) 0xf8).putShort(22, (short) tableSectors);
        b.putShort(24, (short) 63).putShort(26, (short) 255);
        b.putInt(28, (int) (start / SECTOR));
        b.put(36, (byte) 0x80).put(38, (byte) 0x29).putInt(39, files.keySet().hashCode());
        b.put(43, padded(label, 11)).put(54, padded("FAT16", 8));
        return b.putShort(SECTOR - 2, (short) 0xaa55);
    }

    /** Adds what is in a folder to its entries, and writes it. */
    private void directory(ByteBuffer entries, String folder, int self) throws IOException {
        Set<String> done = new HashSet<>();
        for (Map.Entry<String, byte[]> file : files.tailMap(folder).entrySet()) {
            if (!file.getKey().startsWith(folder)) {
                return;
            }
            String[] names = file.getKey().substring(folder.length()).split("/", 2);
            if (!done.add(names[0])) {
                continue;
            }
            byte[] name = shortName(names[0]);
            if (entries.remaining() < ENTRY_BYTES) {
                throw new IOException("there are too many files in a folder");
            }
            if (names.length == 1) {
                byte[] content = file.getValue();
                int first = content.length == 0 ? 0 : chain(content.length);
                clusters(first, ByteBuffer.wrap(content));
                entry(entries, name, FILE, first, content.length);
            } else {
                int first = chain(CLUSTER);
                ByteBuffer inner = buffer(CLUSTER);
                entry(inner, padded(".", 11), DIRECTORY, first, 0);
                entry(inner, padded("..", 11), DIRECTORY, self, 0);
                directory(inner, folder + names[0] + "/", first);
                clusters(first, inner.clear());
                entry(entries, name, DIRECTORY, first, 0);
            }
        }
    }

    private static byte[] shortName(String name) throws IOException {
        if (!name.matches("[A-Z0-9]{1,8}(\\.[A-Z0-9]{1,3})?")) {
            throw new IOException("invalid file name '%s'".formatted(name));
        }
        String[] parts = name.split("\\.", 2);
        return padded("%-8s%s".formatted(parts[0], parts.length == 1 ? "" : parts[1]), 11);
    }

    private static void entry(ByteBuffer b, byte[] name, int kind, int cluster, int bytes) {
        ByteBuffer entry = buffer(ENTRY_BYTES);
        entry.put(0, name).put(11, (byte) kind).putShort(16, DAY).putShort(18, DAY);
        entry.putShort(24, DAY).putShort(26, (short) cluster).putInt(28, bytes);
        b.put(entry);
    }

    /** Takes clusters that follow each other; the first of them. */
    private int chain(int bytes) throws IOException {
        int first = next;
        next += (bytes + CLUSTER - 1) / CLUSTER;
        if (next - FIRST_CLUSTER > clusters()) {
            throw new IOException("the files do not fit");
        }
        for (int i = first; i < next; i++) {
            table.putShort(2 * i, (short) (i == next - 1 ? LAST : i + 1));
        }
        return first;
    }

    private void clusters(int first, ByteBuffer content) throws IOException {
        at(firstDataSector() + (long) (first - FIRST_CLUSTER) * CLUSTER_SECTORS, content);
    }
}
