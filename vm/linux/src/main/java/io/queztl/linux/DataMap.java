package io.queztl.linux;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.BitSet;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Where a large, unchanging file has data, for file systems that do not report holes, such as NFS
 * before 4.2 ({@code docs/formats/data-maps.md}). The file's writer collects the map and stores it
 * beside the file, and {@link HostFile#nextData} then uses it.
 *
 * <p>A map only saves time. One that is missing, damaged or older than its file is ignored, and the
 * whole file is read.
 */
public final class DataMap {
    /** A smaller file is read quickly enough. */
    static final long MIN_FILE_BYTES = 32 << 20;

    private static final int UNIT = 64 << 10;
    private static final long MAX_FILE_BYTES = 4L << 40;
    private static final String SUFFIX = ".data-map";

    /** "QZDATA", 0 and the version. */
    private static final long MAGIC = 0x515a_4441_5441_0001L;

    private static final int HEADER = 3 * Long.BYTES;

    private final BitSet units;

    /** Creates the map of a new file, which has no data yet. */
    public DataMap() {
        this(new BitSet());
    }

    private DataMap(BitSet units) {
        this.units = units;
    }

    /** Notes that a range was written. */
    public void add(long position, long bytes) {
        if (bytes > 0 && position + bytes <= MAX_FILE_BYTES) {
            units.set((int) (position / UNIT), (int) Math.ceilDiv(position + bytes, UNIT));
        }
    }

    /** As {@link HostFile#nextData}, within the file's length. */
    long nextData(long position) {
        long unit = units.nextSetBit((int) (position / UNIT));
        return unit < 0 ? -1 : Math.max(position, unit * UNIT);
    }

    /** As {@link HostFile#nextHole}, within the file's length; the result may exceed that. */
    long nextHole(long position) {
        return Math.max(position, (long) units.nextClearBit((int) (position / UNIT)) * UNIT);
    }

    /** Returns the path of a file's map, which need not exist. */
    public static Path beside(Path file) {
        return file.resolveSibling("." + file.getFileName() + SUFFIX);
    }

    /** Whether a path is that of a map. Maps are neither exported nor sent to other nodes. */
    public static boolean isMap(Path path) {
        String name = String.valueOf(path.getFileName());
        return name.startsWith(".") && name.endsWith(SUFFIX);
    }

    /**
     * Stores the map if the file system needs one. The file must be closed, and have its final
     * content and modification time.
     */
    public void store(Path file) {
        try {
            if (!isMappable(Files.size(file))) {
                return;
            }
            try (HostFile open = HostFile.open(file.toString(), true)) {
                if (!open.reportsHoles() && (long) units.cardinality() * UNIT < open.length()) {
                    write(file, encode(Files.readAttributes(file, BasicFileAttributes.class)));
                }
            }
        } catch (IOException | LinuxException e) {
            warn(file, e);
        }
    }

    /** Gives a file's map, if it has one, to a new name of that file: a hard link, or a rename. */
    public static void copy(Path file, Path newName) {
        try {
            BasicFileAttributes found = Files.readAttributes(newName, BasicFileAttributes.class);
            if (read(file, found) instanceof DataMap map) {
                write(newName, map.encode(found));
            }
        } catch (IOException e) {
            warn(newName, e);
        }
    }

    /** Returns a checksum of the map that is valid for a file; 0 if there is none. */
    public static int fingerprint(Path file) throws IOException {
        if (read(file, Files.readAttributes(file, BasicFileAttributes.class))
                instanceof DataMap map) {
            byte[] bits = map.units.toByteArray();
            return checksum(bits, bits.length) | 1;
        }
        return 0;
    }

    private static boolean isMappable(long bytes) {
        return bytes >= MIN_FILE_BYTES && bytes <= MAX_FILE_BYTES;
    }

    private static void write(Path file, byte[] content) throws IOException {
        // An earlier map may have other names, which belong to other files.
        Files.deleteIfExists(beside(file));
        Files.write(beside(file), content, StandardOpenOption.CREATE_NEW);
    }

    private static void warn(Path file, Exception e) {
        if (!(e instanceof NoSuchFileException)) { // else it was deleted meanwhile
            Log.warn(
                    DataMap.class,
                    "cannot write %s: %s; snapshots and copies of %s will be slow"
                            .formatted(beside(file), Reasons.of(e), file.getFileName()));
        }
    }

    private byte[] encode(BasicFileAttributes file) {
        byte[] bits = units.toByteArray();
        ByteBuffer out = ByteBuffer.allocate(HEADER + bits.length + Integer.BYTES);
        out.putLong(MAGIC).putLong(file.size()).putLong(modified(file)).put(bits);
        return out.putInt(checksum(out.array(), out.position())).array();
    }

    /** Returns the map beside a path if it describes a file with these attributes; else null. */
    static @Nullable DataMap read(Path path, BasicFileAttributes file) {
        if (!isMappable(file.size()) || !Files.isRegularFile(beside(path))) {
            return null;
        }
        int most = HEADER + (int) Math.ceilDiv(file.size(), 8L * UNIT) + Integer.BYTES;
        try (InputStream stream = Files.newInputStream(beside(path))) {
            ByteBuffer in = ByteBuffer.wrap(stream.readNBytes(most));
            int end = in.limit() - Integer.BYTES;
            boolean valid =
                    end >= HEADER
                            && in.getInt(end) == checksum(in.array(), end)
                            && in.getLong() == MAGIC
                            && in.getLong() == file.size()
                            && in.getLong() == modified(file);
            return valid ? new DataMap(BitSet.valueOf(in.limit(end))) : null;
        } catch (IOException e) {
            return null;
        }
    }

    private static long modified(BasicFileAttributes file) {
        return file.lastModifiedTime().to(TimeUnit.NANOSECONDS);
    }

    private static int checksum(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }
}
