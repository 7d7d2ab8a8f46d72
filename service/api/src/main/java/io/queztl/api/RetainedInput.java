package io.queztl.api;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The input of a program that it has not read yet, so that it can be sent again. Not thread-safe.
 */
final class RetainedInput {
    private final Deque<Chunk> chunks = new ArrayDeque<>();
    private long end;

    private record Chunk(long offset, byte[] bytes) {
        long end() {
            return offset + bytes.length;
        }
    }

    void append(byte[] bytes, int length) {
        chunks.addLast(new Chunk(end, Arrays.copyOf(bytes, length)));
        end += length;
    }

    /** Forgets what the program has read. */
    void release(long consumed) {
        while (!chunks.isEmpty() && chunks.getFirst().end() <= consumed) {
            chunks.removeFirst();
        }
    }

    /** Returns whether the input can be sent again from an offset. */
    boolean has(long offset) {
        return offset <= end && offset >= (chunks.isEmpty() ? end : chunks.getFirst().offset());
    }

    /** Returns some of the bytes from an offset, or null if there are none. */
    byte @Nullable [] from(long offset) {
        // The chunk that is wanted is almost always the last.
        for (Chunk chunk : chunks.reversed()) {
            if (chunk.offset() <= offset) {
                return offset < chunk.end()
                        ? Arrays.copyOfRange(
                                chunk.bytes(),
                                (int) (offset - chunk.offset()),
                                chunk.bytes().length)
                        : null;
            }
        }
        return null;
    }
}
