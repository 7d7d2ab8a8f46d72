package io.queztl.store.backup;

import io.queztl.images.disk.DiskUnits;
import io.queztl.store.transfer.TreeReceiver;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reads a {@link ChunkStream}, with one index in memory. */
public final class StreamReader implements DiskUnits {
    private final Repository repository;
    private final long size;
    private final SortedMap<Integer, Chunk> indexes = new TreeMap<>();
    private Map<Integer, Chunk> entries = Map.of();
    private int current = -1;

    /** Opens a stream as a disk or file of a size in bytes. */
    public StreamReader(Repository repository, ChunkStream data, long size) {
        this.repository = repository;
        this.size = size;
        data.indexes().forEach(index -> indexes.put(index.number(), index));
    }

    /** Fills an empty folder with a folder volume, durably. */
    public static void restoreFolder(Repository repository, ChunkStream data, Path folder)
            throws IOException {
        try (TreeReceiver receiver = TreeReceiver.ofTree(folder)) {
            for (Chunk index : data.indexes()) {
                for (Chunk chunk : repository.entries(index).values()) {
                    for (byte[] message : messages(repository.read(chunk))) {
                        receiver.receive(message);
                    }
                }
            }
            receiver.sync();
        }
    }

    /** Splits a chunk of a folder volume. */
    static List<byte[]> messages(byte[] chunk) throws IOException {
        List<byte[]> messages = new ArrayList<>();
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(chunk));
        while (in.available() > 0) {
            messages.add(in.readNBytes(Math.max(0, in.readInt())));
        }
        return messages;
    }

    @Nullable Chunk index(int number) {
        return indexes.get(number);
    }

    @Nullable Chunk chunk(int number) throws IOException {
        if (number / Chunk.PER_INDEX != current) {
            Chunk index = index(number / Chunk.PER_INDEX);
            entries = index == null ? Map.of() : repository.entries(index);
            current = number / Chunk.PER_INDEX;
        }
        return entries.get(number);
    }

    @Override
    public long size() {
        return size;
    }

    @Override
    public BitSet units() throws IOException {
        BitSet units = new BitSet();
        for (Chunk index : indexes.values()) {
            repository
                    .entries(index)
                    .headMap((int) Math.ceilDiv(size, UNIT))
                    .keySet()
                    .forEach(units::set);
        }
        return units;
    }

    @Override
    public boolean read(int unit, byte[] target) throws IOException {
        Chunk chunk = chunk(unit);
        if (chunk == null || chunk.length() > UNIT) {
            throw new DamagedBackupException("an index is invalid");
        }
        System.arraycopy(repository.read(chunk), 0, target, 0, chunk.length());
        Arrays.fill(target, chunk.length(), UNIT, (byte) 0);
        return chunk.length() > 0;
    }

    @Override
    public void close() {}
}
