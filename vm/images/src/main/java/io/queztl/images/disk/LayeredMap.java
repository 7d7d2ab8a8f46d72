package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * The header and the tables of a {@link LayeredImage} ({@code docs/formats/layered-disks.md}).
 *
 * <pre>
 *   │ header │ blocks of its own … │ parts │ runs │
 *   0        4096                  tablesAt
 * </pre>
 *
 * @param size of the disk in bytes
 * @param id the name of this file as a part of other disks
 * @param runsAt where the runs are in the file
 */
record LayeredMap(
        long size, String id, List<Part> parts, long runsAt, int runCount, int runChecksum) {
    static final int BLOCK = 4096;
    static final int ID_BYTES = 32;

    /** "QZDISK", 0 and the version. */
    private static final long MAGIC = 0x515a_4449_534b_0001L;

    private static final int HEADER_BYTES = 3 * Long.BYTES + ID_BYTES + 4 * Integer.BYTES;
    private static final int PART_BYTES = ID_BYTES + Long.BYTES;
    private static final int RUN_BYTES = 4 * Integer.BYTES;
    private static final int MAX_PARTS = 4096;
    private static final int MAX_RUNS = 1 << 23;

    /** A file beside the disk's, and its length in bytes. */
    record Part(String id, long length) {}

    /**
     * Blocks of the disk that are in a row in one file.
     *
     * @param part 0 for the disk's own file, else the number of a part, from 1
     * @param from the first block in that file
     */
    record Run(int start, int count, int part, int from) {
        int end() {
            return start + count;
        }
    }

    /** Reads the header and the parts, which are untrusted. */
    static LayeredMap read(DiskImage file, String name) throws IOException {
        ByteBuffer header = read(file, 0, HEADER_BYTES, name);
        if (header.getLong() != MAGIC) {
            throw new ImageException(
                    "the image %s is not a layered disk of this version".formatted(name));
        }
        long size = header.getLong();
        long tablesAt = header.getLong();
        String id = id(header);
        int partCount = header.getInt();
        int runCount = header.getInt();
        int runChecksum = header.getInt();
        require(size >= 0 && size % BLOCK == 0 && size / BLOCK <= Integer.MAX_VALUE, name);
        require(partCount >= 0 && partCount <= MAX_PARTS, name);
        require(runCount >= 0 && runCount <= MAX_RUNS, name);
        ByteBuffer table = read(file, tablesAt, partCount * PART_BYTES, name);
        require(header.getInt() == checksum(header.slice(0, HEADER_BYTES - 4), table), name);
        List<Part> parts = new ArrayList<>();
        while (table.hasRemaining()) {
            parts.add(new Part(id(table), table.getLong()));
        }
        long runsAt = tablesAt + table.limit();
        require(runsAt + (long) runCount * RUN_BYTES == file.size(), name);
        return new LayeredMap(size, id, parts, runsAt, runCount, runChecksum);
    }

    /** Reads the runs, and checks that they are in order and within the disk and their files. */
    Run[] runs(DiskImage file, String name) throws IOException {
        ByteBuffer table = read(file, runsAt, runCount * RUN_BYTES, name);
        require(checksum(table) == runChecksum, name);
        Run[] runs = new Run[runCount];
        long end = 0;
        for (int i = 0; i < runCount; i++) {
            Run run = new Run(table.getInt(), table.getInt(), table.getInt(), table.getInt());
            require(run.start >= end && run.count > 0 && run.from >= 0, name);
            require(run.part >= 0 && run.part <= parts.size(), name);
            end = (long) run.start + run.count;
            long length = run.part == 0 ? file.size() : parts.get(run.part - 1).length;
            require(end * BLOCK <= size && ((long) run.from + run.count) * BLOCK <= length, name);
            runs[i] = run;
        }
        return runs;
    }

    /** Encodes the parts and the runs. */
    static ByteBuffer tables(List<Part> parts, List<Run> runs) throws ImageException {
        if (parts.size() > MAX_PARTS || runs.size() > MAX_RUNS) {
            throw new ImageException("its disk would consist of too many pieces");
        }
        ByteBuffer out = ByteBuffer.allocate(parts.size() * PART_BYTES + runs.size() * RUN_BYTES);
        for (Part part : parts) {
            out.put(HexFormat.of().parseHex(part.id)).putLong(part.length);
        }
        for (Run run : runs) {
            out.putInt(run.start).putInt(run.count).putInt(run.part).putInt(run.from);
        }
        return out.flip();
    }

    /** Encodes the header for such {@link #tables}. */
    static ByteBuffer header(long size, byte[] id, long tablesAt, ByteBuffer tables, int parts) {
        ByteBuffer runs = tables.duplicate().position(parts * PART_BYTES);
        ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES);
        out.putLong(MAGIC).putLong(size).putLong(tablesAt).put(id);
        out.putInt(parts).putInt(runs.remaining() / RUN_BYTES).putInt(checksum(runs));
        return out.putInt(checksum(out.duplicate().flip(), tables.slice(0, runs.position())))
                .flip();
    }

    private static String id(ByteBuffer in) {
        byte[] id = new byte[ID_BYTES];
        in.get(id);
        return HexFormat.of().formatHex(id);
    }

    private static ByteBuffer read(DiskImage file, long at, int bytes, String name)
            throws IOException {
        require(ImageFile.inside(at, bytes, file.size()), name);
        byte[] content = new byte[bytes];
        file.read(at, MemorySegment.ofArray(content));
        return ByteBuffer.wrap(content);
    }

    private static int checksum(ByteBuffer... pieces) {
        CRC32C sum = new CRC32C();
        for (ByteBuffer piece : pieces) {
            sum.update(piece.duplicate());
        }
        return (int) sum.getValue();
    }

    private static void require(boolean valid, String name) throws ImageException {
        if (!valid) {
            throw new ImageException("the image %s has damaged tables".formatted(name));
        }
    }
}
