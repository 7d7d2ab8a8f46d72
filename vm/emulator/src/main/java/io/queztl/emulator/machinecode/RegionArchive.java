package io.queztl.emulator.machinecode;

import io.queztl.emulator.decode.Insn;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Machine code that earlier processes have translated, in a folder. A page's region is found by the
 * page's content, and is copied into the VM's {@link HostCode} when the guest first runs that page.
 * Records are only appended to the file, so readers need no lock. Each has:
 *
 * <pre>
 *   length, checksum of the archive's key and the rest
 *   the page
 *   seven numbers, and the arrays of its {@link HostRegion}
 *   where the code calls the {@link Routines}
 *   for each part, whether calls return to it
 *   the code, for position 0
 * </pre>
 *
 * <p>The file is code that this process runs. The checksums find damage, and the records of another
 * key. They are no signatures: only the user may be able to write the folder.
 */
public final class RegionArchive implements Closeable {
    static final String FILE = "regions";
    static final int MAX_BYTES = 512 << 20;
    static final int PAGE = 4096, RECORD_HEAD = 8;

    /** Indexes of the numbers behind the page. */
    private static final int PARTS = 0,
            INSTRUCTIONS = 1,
            CALLS = 2,
            BYTES = 3,
            LOWEST = 4,
            HIGHEST = 5,
            ANNOUNCED = 6,
            NUMBERS = 7;

    /** Decodes the basic block at an offset of a page, as it was decoded for the archive. */
    public interface BlockDecoder {
        /** Returns its instructions. */
        Insn[] decode(byte[] page, int offset);
    }

    final ArchiveIndex index;
    private final RandomAccessFile file;
    private final byte[] key;

    /** The record that was read last. */
    private byte[] record = new byte[1 << 16];

    /**
     * Opens the archive in a folder.
     *
     * @param key describes the build, and the features of host and guest
     */
    public RegionArchive(Path folder, String key) throws IOException {
        this.key = key.getBytes(StandardCharsets.UTF_8);
        index = new ArchiveIndex(folder);
        file = new RandomAccessFile(folder.resolve(FILE).toFile(), "r");
    }

    int checksum(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(key, 0, key.length);
        crc.update(bytes, RECORD_HEAD, length - RECORD_HEAD);
        return (int) crc.getValue();
    }

    /** Reads and verifies the record of a page; returns what follows the page in it, or null. */
    private @Nullable IntBuffer read(byte[] page) {
        int offset = index.find(page);
        if (offset < 0) {
            return null;
        }
        try {
            file.seek(offset);
            file.readFully(record, 0, RECORD_HEAD);
            ByteBuffer head = ByteBuffer.wrap(record).order(ByteOrder.LITTLE_ENDIAN);
            int length = head.getInt();
            if (length < RECORD_HEAD + PAGE || length > HostCode.RESERVE) {
                return null;
            }
            if (length > record.length) {
                record = new byte[length];
            }
            file.readFully(record, RECORD_HEAD, length - RECORD_HEAD);
            return checksum(record, length) == head.getInt()
                            && Arrays.equals(page, 0, PAGE, record, RECORD_HEAD, RECORD_HEAD + PAGE)
                    ? ByteBuffer.wrap(record)
                            .position(RECORD_HEAD + PAGE)
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .asIntBuffer()
                    : null;
        } catch (IOException e) {
            return null; // the VM translates the page itself
        }
    }

    /** Returns the unverified page of the record at an offset; null if the file is too short. */
    synchronized byte @Nullable [] pageAt(int offset) throws IOException {
        byte[] page = new byte[PAGE];
        file.seek(Integer.toUnsignedLong(offset) + RECORD_HEAD);
        return file.read(page) == PAGE ? page : null;
    }

    /** Returns where the stored blocks of a page begin. */
    synchronized int[] offsets(byte[] page) {
        IntBuffer in = read(page);
        if (in == null) {
            return new int[0];
        }
        int[] offsets = new int[in.get(PARTS)];
        in.get(NUMBERS, offsets);
        return offsets;
    }

    /**
     * Loads the region of a page.
     *
     * @param page a copy of its content, which the region keeps
     * @return null if there is none, or no room for it
     */
    public synchronized @Nullable HostRegion load(
            byte[] page, long physical, HostCode code, BlockDecoder decoder) {
        IntBuffer in = read(page);
        if (in == null) {
            return null;
        }
        int[] head = new int[NUMBERS];
        in.get(head);
        HostRegion r = new HostRegion(code, -1, head[INSTRUCTIONS], head[PARTS]);
        int[] calls = new int[head[CALLS]];
        r.announced = new int[head[ANNOUNCED]];
        in.get(r.entryDistance)
                .get(r.entries)
                .get(r.distance)
                .get(r.after)
                .get(r.resume)
                .get(r.announced)
                .get(calls);
        int at = RECORD_HEAD + PAGE + Integer.BYTES * in.position();
        for (int part = 0; part < r.returnedTo.length; part++) {
            r.returnedTo[part] = record[at++] != 0;
        }
        r.bytes = head[BYTES];
        r.lowest = head[LOWEST];
        r.highest = head[HIGHEST];
        r.physical = physical + r.entryDistance[0];
        r.decoder = offset -> decoder.decode(page, offset);
        return code.install(r, record, at, calls) ? r : null;
    }

    /** Makes the record of a region that was written for position 0. */
    byte[] encode(byte[] page, HostRegion r, RegionWriter writer) {
        int[] calls = writer.routineCalls();
        int[] head = {
            r.entries.length,
            r.size(),
            calls.length,
            writer.length(),
            r.lowest,
            r.highest,
            r.announced.length
        };
        int[][] arrays = {
            head, r.entryDistance, r.entries, r.distance, r.after, r.resume, r.announced, calls
        };
        int length = RECORD_HEAD + PAGE + r.returnedTo.length + writer.length();
        for (int[] numbers : arrays) {
            length += Integer.BYTES * numbers.length;
        }
        ByteBuffer out = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        out.putInt(length).putInt(0).put(page);
        for (int[] numbers : arrays) {
            out.asIntBuffer().put(numbers);
            out.position(out.position() + Integer.BYTES * numbers.length);
        }
        for (boolean returnedTo : r.returnedTo) {
            out.put((byte) (returnedTo ? 1 : 0));
        }
        out.put(writer.code(), 0, writer.length());
        return out.putInt(Integer.BYTES, checksum(out.array(), length)).array();
    }

    /** Loaded regions stay valid. */
    @Override
    public synchronized void close() throws IOException {
        file.close();
    }
}
