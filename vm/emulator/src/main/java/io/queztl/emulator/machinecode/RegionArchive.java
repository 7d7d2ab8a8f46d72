package io.queztl.emulator.machinecode;

import io.queztl.emulator.decode.Insn;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Machine code that an earlier process has translated, in a file. A page's region is found by the
 * page's content, and is copied into the VM's {@link HostCode} when the guest first runs that page.
 *
 * <pre>
 *   for each page   length, checksum of the rest; the page; numbers and arrays of its region; code
 *   index           checksum of each page and offset of its record, sorted
 *   trailer         pages; first and last position of the code; checksum of index and trailer
 * </pre>
 *
 * <p>The file is code that this process runs. The checksums find damage; the caller must know that
 * the same build has written the file, for the same features of host and guest.
 */
public final class RegionArchive {
    static final int MAX_CODE = 32 << 20;
    static final int RECORD_HEAD = 8, TRAILER = 16;
    private static final int PAGE = 4096, NUMBERS = 7;

    /** Decodes the basic block at an offset of a page, as it was decoded for the archive. */
    public interface BlockDecoder {
        /** Returns its instructions. */
        Insn[] decode(byte[] page, int offset);
    }

    private final ByteBuffer file;
    private final long[] index;
    private final HostCode code;
    private final BlockDecoder decoder;

    /** The regions that have been loaded, by their place in the index. */
    private final @Nullable HostRegion[] loaded;

    private RegionArchive(ByteBuffer file, long[] index, HostCode code, BlockDecoder decoder) {
        this.file = file;
        this.index = index;
        this.code = code;
        this.decoder = decoder;
        loaded = new HostRegion[index.length];
    }

    /**
     * Opens an archive, and reserves room for it in machine code that has no region yet.
     *
     * @throws IOException if it is damaged, or does not fit
     */
    public static RegionArchive open(Path path, HostCode code, BlockDecoder decoder)
            throws IOException {
        try (FileChannel channel = FileChannel.open(path)) {
            ByteBuffer file =
                    channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size())
                            .order(ByteOrder.LITTLE_ENDIAN);
            int trailer = file.capacity() - TRAILER;
            int pages = trailer < 0 ? -1 : file.getInt(trailer);
            if (pages < 0 || pages > trailer / Long.BYTES) {
                throw new IOException(path + " is cut short");
            }
            byte[] end = new byte[Long.BYTES * pages + TRAILER - Integer.BYTES];
            file.get(trailer - Long.BYTES * pages, end);
            if (checksum(end, 0) != file.getInt(trailer + 12)) {
                throw new IOException(path + " is damaged");
            }
            if (!code.reserve(pages, file.getInt(trailer + 4), file.getInt(trailer + 8))) {
                throw new IOException(path + " does not fit");
            }
            long[] index = new long[pages];
            ByteBuffer.wrap(end).order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().get(index);
            return new RegionArchive(file, index, code, decoder);
        }
    }

    static int checksum(byte[] bytes, int from) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, from, bytes.length - from);
        return (int) crc.getValue();
    }

    /** Returns the valid region of a page with this content, or null. */
    public synchronized @Nullable HostRegion find(byte[] page, long physical) {
        long key = (long) checksum(page, 0) << Integer.SIZE;
        int place = Arrays.binarySearch(index, key);
        place = place < 0 ? -place - 1 : place;
        if (place == index.length || (index[place] ^ key) >>> Integer.SIZE != 0) {
            return null;
        }
        byte[] record = record((int) index[place]);
        if (record == null
                || !Arrays.equals(page, 0, PAGE, record, RECORD_HEAD, RECORD_HEAD + PAGE)) {
            return null;
        }
        HostRegion r = loaded[place];
        if (r == null) {
            r = load(record, (int) index[place] + RECORD_HEAD, physical);
            loaded[place] = r;
        }
        return r != null && r.valid() ? r : null;
    }

    private byte @Nullable [] record(int offset) {
        int length = file.getInt(offset);
        if (length < RECORD_HEAD + PAGE || length > file.capacity() - offset) {
            return null;
        }
        byte[] record = new byte[length];
        file.get(offset, record);
        return checksum(record, RECORD_HEAD) == file.getInt(offset + Integer.BYTES) ? record : null;
    }

    private @Nullable HostRegion load(byte[] record, int pageOffset, long physical) {
        IntBuffer in =
                ByteBuffer.wrap(record)
                        .position(RECORD_HEAD + PAGE)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .asIntBuffer();
        int[] head = new int[NUMBERS];
        in.get(head);
        HostRegion r = new HostRegion(code, head[0], head[3], head[4]);
        int[] returnedTo = new int[head[4]];
        in.get(r.distance)
                .get(r.after)
                .get(r.resume)
                .get(r.entries)
                .get(r.entryDistance)
                .get(returnedTo);
        for (int part = 0; part < returnedTo.length; part++) {
            r.returnedTo[part] = returnedTo[part] != 0;
        }
        r.bytes = head[2];
        r.lowest = head[5];
        r.highest = head[6];
        r.physical = physical + r.entryDistance[0];
        r.decoder = offset -> decode(pageOffset, offset);
        return code.install(r, head[1], record, record.length - r.bytes) ? r : null;
    }

    /** Decodes from the archive's copy of a page, because the guest may have changed its own. */
    private Insn[] decode(int pageOffset, int offset) {
        byte[] page = new byte[PAGE];
        file.get(pageOffset, page);
        return decoder.decode(page, offset);
    }
}
