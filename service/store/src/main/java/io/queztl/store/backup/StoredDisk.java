package io.queztl.store.backup;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageInfo;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A disk in a backup, which is read where it is stored. One thread uses an instance. */
public final class StoredDisk implements DiskImage {
    /** A file system's tables are read in many small pieces. */
    private static final int CACHED_UNITS = 64;

    private final StreamReader stream;
    private final @Nullable DiskImage backing;
    private final LinkedHashMap<Integer, byte[]> cache = new LinkedHashMap<>();

    /**
     * Opens a disk.
     *
     * @param backing has the units that the stream lacks, and is closed with this disk
     */
    public StoredDisk(StreamReader stream, @Nullable DiskImage backing) {
        this.stream = stream;
        this.backing = backing;
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        if (offset < 0 || offset > size() - target.byteSize()) {
            throw new IOException("a read lies outside the disk");
        }
        for (long done = 0; done < target.byteSize(); ) {
            int within = (int) ((offset + done) % DiskUnits.UNIT);
            long length = Math.min(DiskUnits.UNIT - within, target.byteSize() - done);
            byte[] unit = unit((int) ((offset + done) / DiskUnits.UNIT));
            MemorySegment.copy(MemorySegment.ofArray(unit), within, target, done, length);
            done += length;
        }
    }

    private byte[] unit(int number) throws IOException {
        byte[] bytes = cache.get(number);
        if (bytes == null) {
            bytes = new byte[DiskUnits.UNIT];
            if (stream.chunk(number) != null) {
                stream.read(number, bytes);
            } else if (backing != null) {
                DiskUnits.read(backing, backing.size(), number, bytes);
            }
            if (cache.size() == CACHED_UNITS) {
                cache.pollFirstEntry();
            }
        }
        cache.putLast(number, bytes);
        return bytes;
    }

    @Override
    public long size() {
        return stream.size();
    }

    @Override
    public ImageFormat format() {
        return ImageFormat.RAW;
    }

    @Override
    public boolean readOnly() {
        return true;
    }

    @Override
    public int allocationUnit() {
        return DiskUnits.UNIT;
    }

    @Override
    public ImageInfo info() {
        return new ImageInfo(format(), size(), size(), Map.of());
    }

    private static IOException refusal() {
        return new IOException("a disk in a backup is read-only");
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        throw refusal();
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        throw refusal();
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        throw refusal();
    }

    @Override
    public void resize(long newSize) throws IOException {
        throw refusal();
    }

    @Override
    public void flush() {}

    @Override
    public void close() throws IOException {
        if (backing != null) {
            backing.close();
        }
    }
}
