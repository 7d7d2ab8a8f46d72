package io.queztl.store.backup;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Builds a {@link ChunkStream} from chunks in ascending order, with one index in memory. */
final class StreamWriter {
    private final PackWriter dataPacks;
    private final PackWriter indexPacks;
    private final StreamReader earlier;
    private final Set<String> retired;
    private final ByteBuffer entries = ByteBuffer.allocate(Chunk.PER_INDEX * Chunk.BYTES);
    private final List<Chunk> indexes = new ArrayList<>();
    private final Map<String, Long> packs = new TreeMap<>();
    private int index;

    /**
     * @param earlier the stream whose indexes are used again if they are equal
     * @param retired the packs that the new stream must not use
     */
    StreamWriter(
            PackWriter dataPacks,
            PackWriter indexPacks,
            StreamReader earlier,
            Set<String> retired) {
        this.dataPacks = dataPacks;
        this.indexPacks = indexPacks;
        this.earlier = earlier;
        this.retired = retired;
    }

    /** Adds data, and stores it unless the candidate has the same. */
    void add(int number, byte[] data, int length, String hash, @Nullable Chunk candidate)
            throws IOException {
        add(
                candidate != null && fits(candidate, hash)
                        ? candidate.at(number)
                        : dataPacks.append(number, data, length, hash));
    }

    /** Adds a chunk that is stored. */
    void add(Chunk chunk) throws IOException {
        if (chunk.number() / Chunk.PER_INDEX != index) {
            endIndex();
            index = chunk.number() / Chunk.PER_INDEX;
        }
        chunk.encode(entries);
        count(chunk);
    }

    private boolean fits(Chunk candidate, String hash) {
        return candidate.hash().equals(hash) && !retired.contains(candidate.pack());
    }

    private void count(Chunk chunk) {
        if (chunk.length() > 0) {
            packs.merge(chunk.pack(), (long) chunk.length(), Long::sum);
        }
    }

    private void endIndex() throws IOException {
        if (entries.position() > 0) {
            String hash = Chunk.hash(entries.array(), entries.position());
            indexes.add(
                    earlier.index(index) instanceof Chunk old && fits(old, hash)
                            ? old
                            : indexPacks.append(index, entries.array(), entries.position(), hash));
            count(indexes.getLast());
            entries.clear();
        }
    }

    ChunkStream finish() throws IOException {
        endIndex();
        return new ChunkStream(indexes, packs);
    }
}
