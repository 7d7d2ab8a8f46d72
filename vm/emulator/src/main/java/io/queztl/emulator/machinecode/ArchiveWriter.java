package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.decode.Insn;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Translates pages of guest code, one region for each, and appends them to a {@link RegionArchive}.
 * The caller excludes other writers. Nothing is synced: readers skip a record that was lost.
 */
public final class ArchiveWriter implements Closeable {
    /** Of one page; overlapping blocks could make a region of any size. */
    private static final int MAX_INSTRUCTIONS = 3000;

    /** A page is stored again once it has a new block, or a hot one, for so many stored ones. */
    private static final int GROWTH = 6, HOT_GROWTH = 48;

    private final Path folder;
    private final HostCode code;
    private final RegionArchive.BlockDecoder decoder;
    private final RegionWriter writer;
    private final Rule.Book rules = new Rule.Book(HostCode.hostFeatures());
    private final RandomAccessFile out;
    private final RegionArchive archive;
    private final @Nullable RegionArchive packaged;

    /** The offsets of the new records, by their pages' hashes. */
    private final Map<Integer, Integer> added = new HashMap<>();

    /**
     * Opens or starts the archive in a folder, for VMs whose machine code is like this one's.
     *
     * @param packaged what those VMs use for the pages that this archive lacks
     */
    public ArchiveWriter(
            Path folder,
            String key,
            @Nullable RegionArchive packaged,
            HostCode code,
            RegionArchive.BlockDecoder decoder)
            throws IOException {
        this.packaged = packaged;
        this.folder = folder;
        this.code = code;
        this.decoder = decoder;
        writer = code.newWriter();
        out = new RandomAccessFile(folder.resolve(RegionArchive.FILE).toFile(), "rw");
        try {
            if (out.length() == 0) {
                ArchiveIndex.delete(folder);
            }
            archive = new RegionArchive(folder, key);
        } catch (IOException e) {
            out.close();
            throw e;
        }
    }

    /** Whether another page might not fit. */
    public boolean isFull() throws IOException {
        return out.length() > RegionArchive.MAX_BYTES - HostCode.RESERVE;
    }

    /**
     * Adds 64-bit blocks to those that are stored for a page, if that is worth a new record.
     *
     * @param offsets where they begin
     * @param hot those of them that have run often
     */
    public void add(byte[] page, BitSet offsets, BitSet hot) throws IOException {
        int[] stored = archive.offsets(page);
        if (stored.length == 0 && packaged != null) {
            stored = packaged.offsets(page);
        }
        BitSet all = (BitSet) offsets.clone();
        BitSet newHot = (BitSet) hot.clone();
        for (int offset : stored) {
            all.set(offset);
            newHot.clear(offset);
        }
        if (newHot.cardinality() * HOT_GROWTH <= stored.length
                && (all.cardinality() - stored.length) * GROWTH <= stored.length) {
            return;
        }
        List<Part> parts = parts(page, all, false);
        if (parts.size() > stored.length) {
            append(page, parts);
        }
    }

    /** Adds the blocks of another archive whose machine code would be the same on most hosts. */
    public void copyPortable(RegionArchive source) throws IOException {
        for (int record : source.index.offsets()) {
            if (source.pageAt(record) instanceof byte[] page) {
                BitSet offsets = new BitSet();
                Arrays.stream(source.offsets(page)).forEach(offsets::set);
                List<Part> parts = parts(page, offsets, true);
                if (!parts.isEmpty()) {
                    append(page, parts);
                }
            }
        }
    }

    private void append(byte[] page, List<Part> parts) throws IOException {
        HostRegion r = writer.write(code, 0, 0, parts, new int[parts.size()]);
        r.announced = enteredFromOutside(parts);
        long end = out.length();
        out.seek(end);
        out.write(archive.encode(page, r, writer));
        added.put(ArchiveIndex.hash(page), (int) end);
    }

    private List<Part> parts(byte[] page, BitSet offsets, boolean portable) {
        List<Part> parts = new ArrayList<>();
        int count = 0;
        for (int at = offsets.nextSetBit(0);
                at >= 0 && count < MAX_INSTRUCTIONS;
                at = offsets.nextSetBit(at + 1)) {
            Insn[] insns = decoder.decode(page, at);
            if (insns.length != 0 && canStore(insns, portable)) {
                parts.add(new Part(at, insns, insns[insns.length - 1].end));
                count += insns.length;
            }
        }
        return parts;
    }

    /** The x87's pointers need more of a region than an archive has. */
    private boolean canStore(Insn[] insns, boolean portable) {
        for (Insn i : insns) {
            if (rules.of(i).setsPointers || portable && !rules.of(i).isPortable) {
                return false;
            }
        }
        return true;
    }

    /** Returns the numbers of the parts that calls return to, or that no other one leads to. */
    private static int[] enteredFromOutside(List<Part> parts) {
        BitSet inner = new BitSet();
        BitSet returnedTo = new BitSet();
        for (Part p : parts) {
            if (p.calls()) {
                returnedTo.set(p.next());
            } else if (p.fallsThrough()) {
                inner.set(p.next());
            }
            if (p.jumps() && p.target() >= 0 && p.target() < RegionArchive.PAGE) {
                inner.set(p.target());
            }
        }
        inner.andNot(returnedTo);
        int[] numbers = new int[parts.size()];
        int count = 0;
        for (int n = 0; n < numbers.length; n++) {
            if (!inner.get(parts.get(n).distance())) {
                numbers[count++] = n;
            }
        }
        return Arrays.copyOf(numbers, count);
    }

    /** Publishes the pages that were added. */
    @Override
    public void close() throws IOException {
        try (out;
                archive) {
            if (!added.isEmpty()) {
                archive.index.write(folder, added);
            }
        }
    }
}
