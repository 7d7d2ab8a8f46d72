package io.queztl.dsm.transport;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * The header of a frame, little-endian; the payload follows it.
 *
 * <pre>
 *    0 CRC-32C of the rest of the frame   4 type   5 zero   6 length of the payload
 *    8 number                            12 bytes that the sender has received, modulo 2^32
 *   16 word                              24 the sender's time of the VM
 * </pre>
 */
final class FrameLayout {
    static final int CHECKSUM = 0,
            TYPE = 4,
            LENGTH = 6,
            NUMBER = 8,
            RECEIVED = 12,
            WORD = 16,
            TIME = 24;
    static final int HEADER = 32;
    static final int MAX_PAYLOAD = 0xffff;

    private FrameLayout() {}

    static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static int checksum(CRC32C crc, ByteBuffer buffer, int frame, int payload) {
        crc.reset();
        crc.update(buffer.array(), frame + TYPE, HEADER - TYPE + payload);
        return (int) crc.getValue();
    }
}
