package io.queztl.gpu.opencl;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Reads the fields of an untrusted {@link Message}; reading past their end is a {@link Refusal}.
 */
final class Fields {
    private static final int MAX_TEXT = 1 << 20;

    private final ByteBuffer bytes;

    Fields(ByteBuffer message) {
        bytes =
                message.duplicate()
                        .clear()
                        .position(Message.HEADER_BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN);
    }

    int int32() {
        return need(Integer.BYTES).getInt();
    }

    long int64() {
        return need(Long.BYTES).getLong();
    }

    /** Reads a number of elements. */
    int count(int most) {
        int count = int32();
        Refusal.require(count >= 0 && count <= most, Status.INVALID_VALUE);
        return count;
    }

    byte[] block() {
        return take(count(Message.MAX_FIELD_BYTES));
    }

    String text() {
        return new String(take(count(MAX_TEXT)), StandardCharsets.UTF_8);
    }

    private byte[] take(int size) {
        need(size);
        byte[] block = new byte[size];
        bytes.get(block);
        return block;
    }

    private ByteBuffer need(int size) {
        Refusal.require(size <= bytes.remaining(), Status.INVALID_VALUE);
        return bytes;
    }
}
