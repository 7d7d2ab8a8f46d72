package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EINVAL;
import static io.queztl.devices.virtio.fs.FuseLayout.OUT_HEADER;

import io.queztl.devices.virtio.DescriptorChain;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** The reply that is being put together. The object is reused. */
final class FuseReply {
    /** The most bytes of results; the data of a read are not among them. */
    static final int MAX_RESULTS = FuseLayout.MAX_XATTR;

    private final byte[] bytes = new byte[OUT_HEADER + MAX_RESULTS];
    private final ByteBuffer buffer = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);

    void begin(long unique) {
        buffer.clear().putLong(0).putLong(unique);
    }

    /** Replaces the results by an error, or by none for 0. */
    void error(int errno) {
        buffer.position(OUT_HEADER).putInt(4, -errno);
    }

    /** Bytes of results so far. */
    int length() {
        return buffer.position() - OUT_HEADER;
    }

    FuseReply u16(int value) {
        buffer.putShort((short) value);
        return this;
    }

    FuseReply u32(int value) {
        buffer.putInt(value);
        return this;
    }

    FuseReply u64(long value) {
        buffer.putLong(value);
        return this;
    }

    FuseReply zeros(int count) {
        int start = buffer.position();
        buffer.position(start + count);
        Arrays.fill(bytes, start, start + count, (byte) 0);
        return this;
    }

    /** A byte for each character, and no terminator. */
    FuseReply text(String text) {
        buffer.put(text.getBytes(StandardCharsets.ISO_8859_1));
        return this;
    }

    FuseReply bytes(byte[] more) {
        buffer.put(more);
        return this;
    }

    /** Returns a copy of the results from an offset on. */
    byte[] from(int offset) {
        return Arrays.copyOfRange(bytes, OUT_HEADER + offset, buffer.position());
    }

    /** Replaces a 64-bit result. */
    void replace(int offset, long value) {
        buffer.putLong(OUT_HEADER + offset, value);
    }

    /** Writes it to a chain that has room for a header, or has skipped that and holds data. */
    void writeTo(DescriptorChain chain) {
        if (chain.written() > 0) {
            buffer.putInt(0, (int) chain.written());
            for (int i = 0; i < OUT_HEADER; i++) {
                chain.patch(i, bytes[i]);
            }
            return;
        }
        if (buffer.position() > chain.writable()) {
            error(EINVAL);
        }
        buffer.putInt(0, buffer.position());
        chain.write(bytes, 0, buffer.position());
    }
}
