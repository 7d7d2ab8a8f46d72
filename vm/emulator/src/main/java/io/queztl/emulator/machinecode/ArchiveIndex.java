package io.queztl.emulator.machinecode;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * Where the records of a {@link RegionArchive} are. Its file is a sorted array of longs, each with
 * the hash of a page above the offset of its record. It is only a hint: a record verifies itself.
 */
final class ArchiveIndex {
    private static final String FILE = "index";
    private static final int MAX_BYTES = RegionArchive.MAX_BYTES / RegionArchive.PAGE * Long.BYTES;

    private long[] entries = {};

    /** Reads the index in a folder; it is empty if there is none. */
    ArchiveIndex(Path folder) throws IOException {
        if (Files.exists(folder.resolve(FILE))) {
            try (InputStream in = Files.newInputStream(folder.resolve(FILE))) {
                byte[] bytes = in.readNBytes(MAX_BYTES);
                entries = new long[bytes.length / Long.BYTES];
                ByteBuffer.wrap(bytes).asLongBuffer().get(entries);
            }
        }
    }

    /** An index without its records would point into later ones, whose pages guests choose. */
    static void delete(Path folder) throws IOException {
        Files.deleteIfExists(folder.resolve(FILE));
    }

    static int hash(byte[] page) {
        CRC32C crc = new CRC32C();
        crc.update(page, 0, page.length);
        return (int) crc.getValue();
    }

    /** Returns the offset of the record that may be a page's, or a negative number. */
    int find(byte[] page) {
        long hash = hash(page);
        int place = Arrays.binarySearch(entries, hash << Integer.SIZE);
        place = place < 0 ? -place - 1 : place;
        return place < entries.length && entries[place] >> Integer.SIZE == hash
                ? (int) entries[place]
                : -1;
    }

    /** Returns the offsets of all records. */
    int[] offsets() {
        return Arrays.stream(entries).mapToInt(entry -> (int) entry).sorted().toArray();
    }

    /** Replaces the file by one that also has these offsets, by their pages' hashes. */
    void write(Path folder, Map<Integer, Integer> added) throws IOException {
        long[] all = new long[entries.length + added.size()];
        int count = 0;
        for (long entry : entries) {
            if (!added.containsKey((int) (entry >> Integer.SIZE))) {
                all[count++] = entry;
            }
        }
        for (Map.Entry<Integer, Integer> entry : added.entrySet()) {
            all[count++] = (long) entry.getKey() << Integer.SIZE | entry.getValue();
        }
        Arrays.sort(all, 0, count);
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES * count);
        bytes.asLongBuffer().put(all, 0, count);
        Path part = Files.write(folder.resolve(FILE + ".part"), bytes.array());
        Files.move(part, folder.resolve(FILE), StandardCopyOption.ATOMIC_MOVE);
    }
}
