package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Part;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Translates pages of guest code into a {@link RegionArchive}, one region for each. */
public final class ArchiveWriter {
    private final HostCode code;
    private final RegionWriter writer;
    private final Rule.Book rules = new Rule.Book(HostCode.hostFeatures());
    private final OutputStream out;

    /** For each page its checksum in the upper half, and its record's offset in the lower. */
    private final LongStream.Builder index = LongStream.builder();

    private int regions;
    private int position;
    private int written;

    /** Starts an archive for VMs whose machine code is like this one's. */
    public ArchiveWriter(HostCode code, OutputStream out) {
        this.code = code;
        this.out = out;
        writer = code.newWriter();
        position = code.start();
    }

    /** Whether more pages would be too many. */
    public boolean isFull() {
        return position > RegionArchive.MAX_CODE - HostCode.RESERVE;
    }

    /**
     * Adds a page.
     *
     * @param parts 64-bit code that was decoded from these bytes, in order of their addresses
     */
    public void add(byte[] page, List<Part> parts) throws IOException {
        // The x87's pointers need more of a region than an archive has.
        List<Part> kept =
                parts.stream()
                        .filter(p ->
                                Arrays.stream(p.insns()).noneMatch(i -> rules.of(i).setsPointers))
                        .toList();
        if (kept.isEmpty()) {
            return;
        }
        HostRegion r = writer.write(code, regions++, position, kept, new int[kept.size()]);
        int[] returnedTo =
                IntStream.range(0, kept.size()).map(n -> r.returnedTo[n] ? 1 : 0).toArray();
        int[] head = {
            r.number, position, writer.length(), r.size(), kept.size(), r.lowest, r.highest
        };
        int length =
                RegionArchive.RECORD_HEAD
                        + page.length
                        + Integer.BYTES * (head.length + 3 * (r.size() + kept.size()))
                        + writer.length();
        ByteBuffer record = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        record.position(RegionArchive.RECORD_HEAD).put(page);
        for (int[] numbers :
                List.of(
                        head,
                        r.distance,
                        r.after,
                        r.resume,
                        r.entries,
                        r.entryDistance,
                        returnedTo)) {
            record.asIntBuffer().put(numbers);
            record.position(record.position() + Integer.BYTES * numbers.length);
        }
        record.put(writer.code(), 0, writer.length());
        record.putInt(0, length)
                .putInt(
                        Integer.BYTES,
                        RegionArchive.checksum(record.array(), RegionArchive.RECORD_HEAD));
        index.add((long) RegionArchive.checksum(page, 0) << Integer.SIZE | written);
        out.write(record.array());
        written += length;
        position += writer.length() + 63 & -64;
    }

    /** Writes the index and the trailer. */
    public void finish() throws IOException {
        ByteBuffer end =
                ByteBuffer.allocate(Long.BYTES * regions + RegionArchive.TRAILER)
                        .order(ByteOrder.LITTLE_ENDIAN);
        index.build().sorted().forEach(end::putLong);
        end.putInt(regions).putInt(code.start()).putInt(position);
        end.putInt(RegionArchive.checksum(Arrays.copyOf(end.array(), end.position()), 0));
        out.write(end.array());
    }
}
