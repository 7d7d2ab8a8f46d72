package io.queztl.store.transfer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.Map;

/** The first 128 bits of the SHA-256 of each block of a file. Blocks of zeros take no memory. */
final class BlockHashes {
    private static final int GROUP = 4;

    private final Map<Long, long[]> groups = new HashMap<>();

    /** Records a block. */
    void put(long index, ByteBuffer data, MessageDigest digest) {
        digest.update(data.duplicate());
        ByteBuffer hash = ByteBuffer.wrap(digest.digest());
        long[] group = groups.computeIfAbsent(index / GROUP, _ -> new long[2 * GROUP]);
        group[slot(index)] = hash.getLong() | 1; // never 0, which stands for a block of zeros
        group[slot(index) + 1] = hash.getLong();
    }

    private static int slot(long index) {
        return 2 * (int) (index % GROUP);
    }

    private long half(long index, int half) {
        long[] group = groups.get(index / GROUP);
        return group == null ? 0 : group[slot(index) + half];
    }

    boolean isSame(long index, BlockHashes other) {
        return half(index, 0) == other.half(index, 0) && half(index, 1) == other.half(index, 1);
    }

    /** Receives the index of a block. */
    @FunctionalInterface
    interface Visitor {
        void block(long index) throws IOException;
    }

    /** Visits the blocks that have data here and are zeros in {@code later}. */
    void forEachCleared(BlockHashes later, Visitor visitor) throws IOException {
        for (long group : groups.keySet()) {
            for (long index = group * GROUP; index < (group + 1) * GROUP; index++) {
                if (half(index, 0) != 0 && later.half(index, 0) == 0) {
                    visitor.block(index);
                }
            }
        }
    }
}
