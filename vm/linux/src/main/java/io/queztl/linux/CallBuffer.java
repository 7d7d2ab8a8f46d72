package io.queztl.linux;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * A thread's native memory for the arguments and results of one system call. Until C2 has compiled
 * them, an arena and its segments take several times as long as a call such as {@code statx}.
 */
final class CallBuffer {
    /** The room for a structure, at the start. */
    static final int STRUCTURE_BYTES = 256;

    /** Two paths of PATH_MAX. */
    private static final int TEXT_BYTES = 2 * 4096;

    private static final int ENAMETOOLONG = 36;
    private static final ThreadLocal<CallBuffer> OF_THREAD =
            ThreadLocal.withInitial(CallBuffer::new);

    final ByteBuffer bytes =
            ByteBuffer.allocateDirect(STRUCTURE_BYTES + TEXT_BYTES).order(ByteOrder.nativeOrder());
    final long address = MemorySegment.ofBuffer(bytes).address();

    private CallBuffer() {}

    /** Returns this thread's buffer without the texts of its last call. */
    static CallBuffer take() {
        CallBuffer buffer = OF_THREAD.get();
        buffer.bytes.position(STRUCTURE_BYTES);
        return buffer;
    }

    /** Adds a C string whose bytes are the characters, and returns its address. */
    long text(String text) {
        if (text.length() >= bytes.remaining()) {
            throw new LinuxException("a name", ENAMETOOLONG);
        }
        long start = address + bytes.position();
        bytes.put(text.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0);
        return start;
    }

    /** The first bytes of the structure, one in each character. */
    String result(int length) {
        byte[] copy = new byte[length];
        bytes.get(0, copy);
        return new String(copy, StandardCharsets.ISO_8859_1);
    }
}
