package io.queztl.store.backup;

import java.util.List;
import java.util.Map;

/**
 * The stored data of one disk, file or folder.
 *
 * @param indexes those that are not empty, in ascending order
 * @param packs how many bytes it uses of each pack, indexes included
 */
public record ChunkStream(List<Chunk> indexes, Map<String, Long> packs) {
    /** A stream without chunks. */
    public static final ChunkStream EMPTY = new ChunkStream(List.of(), Map.of());

    /** Returns how much data it consists of. */
    public long bytes() {
        return packs.values().stream().mapToLong(Long::longValue).sum();
    }
}
