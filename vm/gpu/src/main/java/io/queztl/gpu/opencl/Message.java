package io.queztl.gpu.opencl;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Writes a request or a reply. Numbers are little-endian.
 *
 * <pre>
 *   0 i32 operation or status   4 u32 bytes of fields   8 u64 bytes of data   16 fields, data
 * </pre>
 */
final class Message {
    static final int HEADER_BYTES = 16;
    static final int FIELD_BYTES_AT = 4;
    static final int DATA_BYTES_AT = 8;
    static final int MAX_FIELD_BYTES = 32 << 20;

    private ByteBuffer bytes = buffer(128).position(HEADER_BYTES);

    Message(int code) {
        bytes.putInt(0, code);
    }

    static ByteBuffer buffer(int size) {
        return ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    }

    static Message success() {
        return new Message(Status.SUCCESS);
    }

    static Message of(Refusal refusal) {
        return new Message(refusal.status).text(String.valueOf(refusal.getMessage()));
    }

    Message int32(int value) {
        room(Integer.BYTES).putInt(value);
        return this;
    }

    Message int64(long value) {
        room(Long.BYTES).putLong(value);
        return this;
    }

    Message block(byte[] block) {
        room(Integer.BYTES + block.length).putInt(block.length).put(block);
        return this;
    }

    /** Adds text that ends with a NUL. */
    Message text(String text) {
        return block((text + '\0').getBytes(StandardCharsets.UTF_8));
    }

    /** Announces data behind the fields. */
    Message data(long size) {
        bytes.putLong(DATA_BYTES_AT, size);
        return this;
    }

    private ByteBuffer room(int size) {
        Refusal.require(size <= MAX_FIELD_BYTES - bytes.position(), Status.OUT_OF_HOST_MEMORY);
        if (size > bytes.remaining()) {
            bytes = buffer(2 * bytes.position() + size).put(bytes.flip());
        }
        return bytes;
    }

    /** Returns the header and the fields. */
    ByteBuffer finish() {
        int size = bytes.position();
        return buffer(size).put(0, bytes, 0, size).putInt(FIELD_BYTES_AT, size - HEADER_BYTES);
    }
}
