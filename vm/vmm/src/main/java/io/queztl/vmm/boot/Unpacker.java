package io.queztl.vmm.boot;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/** Decompresses, up to a limit. */
final class Unpacker {
    /** The compressed data is damaged, or expands to more than the limit. */
    static final class UnpackException extends Exception {
        private static final long serialVersionUID = 1L;
        private final String reason;
        private final boolean tooBig;

        UnpackException(String reason, boolean tooBig, @Nullable Throwable cause) {
            super(reason, cause);
            this.reason = reason;
            this.tooBig = tooBig;
        }

        /** Returns the reason, as part of an error message. */
        String reason() {
            return reason;
        }

        /** True if it is only too much data. */
        boolean tooBig() {
            return tooBig;
        }

        /** Returns this failure as a boot error that names what was too big. */
        BootException noRoom(String what) {
            return new BootException(
                    this,
                    BootException.Code.MEMORY_TOO_SMALL,
                    "%s does not fit into the guest's memory when unpacked (%s): give the guest"
                            + " more memory",
                    what,
                    reason);
        }
    }

    /** Takes what comes out. */
    interface Sink {
        /**
         * @param chunk overwritten by the next one
         * @param offset where it is in the whole
         */
        void accept(MemorySegment chunk, long offset);
    }

    /** Keeps what comes out in one piece. */
    private static final class Buffer implements Sink {
        private final Arena arena;
        private final long limit;
        private final long expected;
        private MemorySegment whole = MemorySegment.NULL;

        Buffer(Arena arena, long expected, long limit) {
            this.arena = arena;
            this.limit = limit;
            this.expected = Math.clamp(expected, CHUNK, EXPECTED_LIMIT);
        }

        @Override
        public void accept(MemorySegment chunk, long offset) {
            if (chunk.byteSize() > whole.byteSize() - offset) {
                // Outgrown buffers stay until the arena closes: together less than the last.
                long size = offset == 0 ? expected : 2 * (whole.byteSize() + CHUNK);
                MemorySegment next = arena.allocate(Math.min(limit, size));
                MemorySegment.copy(whole, 0, next, 0, offset);
                whole = next;
            }
            MemorySegment.copy(chunk, 0, whole, offset, chunk.byteSize());
        }
    }

    /** All chunks but the last have as many bytes. */
    static final int CHUNK = 1 << 18;

    /** A size that a file claims is believed up to here. */
    private static final long EXPECTED_LIMIT = 128 << 20;

    private Unpacker() {}

    /**
     * Decompresses a whole stream into one piece of memory.
     *
     * @param single stop after the first compressed stream
     * @param expected how many bytes probably come out, to be right at the first try; any value
     * @param limit most bytes that may come out
     * @param arena what the result lives in
     */
    static MemorySegment unpack(
            Compression compression,
            MemorySegment data,
            boolean single,
            long expected,
            long limit,
            Arena arena)
            throws UnpackException {
        Buffer buffer = new Buffer(arena, expected, limit);
        long size = unpack(compression, data, single, limit, buffer);
        return buffer.whole.asSlice(0, size);
    }

    /**
     * Decompresses a whole stream, a chunk after the other.
     *
     * @param single stop after the first compressed stream
     * @param limit most bytes that may come out
     * @return how many bytes came out
     */
    static long unpack(
            Compression compression, MemorySegment data, boolean single, long limit, Sink sink)
            throws UnpackException {
        try (InputStream in = compression.open(new SegmentInputStream(data), single)) {
            byte[] chunk = new byte[CHUNK];
            long size = 0;
            for (int n = in.readNBytes(chunk, 0, CHUNK);
                    n > 0;
                    n = in.readNBytes(chunk, 0, CHUNK)) {
                if (n > limit - size) {
                    throw new UnpackException(
                            "it expands to more than " + limit + " bytes", true, null);
                }
                sink.accept(MemorySegment.ofArray(chunk).asSlice(0, n), size);
                size += n;
            }
            return size;
        } catch (BootException e) {
            throw e;
        } catch (IOException | RuntimeException e) {
            String reason = e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
            throw new UnpackException(reason, false, e);
        } catch (OutOfMemoryError e) {
            throw new UnpackException("the host has no memory for it", true, e);
        }
    }
}
