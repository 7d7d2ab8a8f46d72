package io.queztl.store.snapshot;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Checksums of the disk files of a snapshot ({@code docs/formats/snapshot.md}). Pages of zeros do
 * not count, so holes cost no time, and a copy may have them in other places.
 */
public final class DiskChecksums {
    private static final int PAGE = 4096;
    private static final int CHUNK = 1 << 20;
    private static final byte[] ZEROS = new byte[PAGE];

    private DiskChecksums() {}

    /** Computes the checksums of all disk files in a folder, by name. */
    public static SortedMap<String, Long> of(Path folder) throws IOException {
        return of(folder, folder, Map.of());
    }

    /**
     * Computes the checksums, but reuses those of the files shared with an earlier snapshot.
     *
     * @param known the checksums of the earlier one
     */
    public static SortedMap<String, Long> of(Path folder, Path earlier, Map<String, Long> known)
            throws IOException {
        SortedMap<String, Long> sums = new TreeMap<>();
        for (String name : names(folder)) {
            Long sum = known.get(name);
            Path file = folder.resolve(name);
            sums.put(name, sum != null && isSame(file, earlier.resolve(name)) ? sum : sum(file));
        }
        return sums;
    }

    private static boolean isSame(Path file, Path other) {
        try {
            return Files.isSameFile(file, other);
        } catch (IOException e) {
            return false; // the earlier snapshot has been deleted
        }
    }

    private static List<String> names(Path folder) throws IOException {
        try (var files = Files.list(folder)) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.matches("disk\\d+\\..*(raw|qcow2|layers.*)"))
                    .sorted()
                    .toList();
        }
    }

    /** Returns a reason, without a final period, for each disk file with a wrong checksum. */
    public static List<String> faults(Path folder, Map<String, Long> expected) {
        List<String> faults = new ArrayList<>();
        try {
            // Lists the folder, because the names in the manifest are untrusted.
            for (String name : names(folder)) {
                Long sum = expected.get(name);
                if (sum != null && sum != sum(folder.resolve(name))) {
                    faults.add("'%s' is damaged: its checksum is wrong".formatted(name));
                }
            }
        } catch (IOException e) {
            faults.add("a disk cannot be read: " + Reasons.withFile(e));
        }
        return faults;
    }

    /**
     * Opens the file as an image, since closing another descriptor would end a running VM's lock on
     * its base.
     */
    private static long sum(Path path) throws IOException {
        CRC32C crc = new CRC32C();
        byte[] chunk = new byte[CHUNK];
        ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
        try (DiskImage file = Images.open(path, ImageFormat.RAW, ImageOptions.READ_ONLY)) {
            long size = file.size();
            for (long at = 0; at < size; ) {
                at += file.zeroRun(at, size - at) & -PAGE;
                int length = (int) Math.min(CHUNK, size - at);
                file.read(at, MemorySegment.ofArray(chunk).asSlice(0, length));
                for (int start = 0; start < length; start += PAGE) {
                    int bytes = Math.min(PAGE, length - start);
                    if (!Arrays.equals(chunk, start, start + bytes, ZEROS, 0, bytes)) {
                        crc.update(number.putLong(0, (at + start) / PAGE).array());
                        crc.update(chunk, start, bytes);
                    }
                }
                at += length;
            }
            crc.update(number.putLong(0, size).array());
        }
        return crc.getValue();
    }
}
