package io.queztl.devices.net.user;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** Pieces of memory for {@link StreamBuffer}s, as many as allowed. Guarded by the stack's lock. */
public final class ChunkPool {
    /** Bytes of a chunk; what a stream of one byte takes. */
    static final int CHUNK = 64 << 10;

    private final ArrayDeque<ByteBuffer> free = new ArrayDeque<>();
    private final int most;
    private final int size;
    private int made;

    /** Creates a pool that grows to so many bytes. */
    public ChunkPool(int bytes) {
        this(Math.max(2, bytes / CHUNK), CHUNK);
    }

    private ChunkPool(int most, int size) {
        this.most = most;
        this.size = size;
    }

    /** A pool of one short chunk, for a stream that ends within it. */
    static ChunkPool single(int bytes) {
        return new ChunkPool(1, bytes);
    }

    /** A chunk, or null if all are in use. */
    @Nullable ByteBuffer take() {
        ByteBuffer chunk = free.poll();
        if (chunk == null && made < most) {
            made++;
            chunk = size == CHUNK ? ByteBuffer.allocateDirect(size) : ByteBuffer.allocate(size);
        }
        return chunk;
    }

    void give(ByteBuffer chunk) {
        free.push(chunk.clear());
    }

    /** Whether all chunks are in use. */
    boolean exhausted() {
        return used() == most;
    }

    /**
     * Whether streams must stop buffering for receivers that do not read. The rest of the pool is
     * for the windows that are already advertised, and for data in flight.
     */
    public boolean scarce() {
        return used() >= most / 3;
    }

    /** Chunks in use. */
    int used() {
        return made - free.size();
    }
}
