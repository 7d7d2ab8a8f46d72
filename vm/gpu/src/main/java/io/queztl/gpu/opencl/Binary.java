package io.queztl.gpu.opencl;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * What a guest's program gets as the binary of a build, and may store.
 *
 * <pre>
 *   0 "QCLB"   4 u32 version   8 u32 format   12 u32 type   16 u32 CRC-32C of the code   20 code
 * </pre>
 *
 * @param format the {@link Device#format} that it is for
 * @param type OpenCL's {@code cl_program_binary_type}
 */
record Binary(int format, int type, byte[] code) {
    static final int OBJECT = 1, LIBRARY = 2, EXECUTABLE = 4;

    private static final int MAGIC = 0x424c_4351;
    private static final int VERSION = 1;
    private static final int HEADER_BYTES = 20;

    /** Reads an untrusted binary, whose type must be among some. */
    static Binary read(byte[] bytes, int format, int types) {
        Refusal.require(bytes.length >= HEADER_BYTES, Status.INVALID_BINARY);
        ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        if (in.getInt() != MAGIC || in.getInt() != VERSION || in.getInt() != format) {
            throw new Refusal(Status.INVALID_BINARY, "error: the binary is for another device\n");
        }
        Binary binary =
                new Binary(
                        format, in.getInt(), Arrays.copyOfRange(bytes, HEADER_BYTES, bytes.length));
        if ((binary.type & types) == 0 || in.getInt() != binary.checksum()) {
            throw new Refusal(Status.INVALID_BINARY, "error: the binary is damaged\n");
        }
        return binary;
    }

    byte[] bytes() {
        return Message.buffer(HEADER_BYTES + code.length)
                .putInt(MAGIC)
                .putInt(VERSION)
                .putInt(format)
                .putInt(type)
                .putInt(checksum())
                .put(code)
                .array();
    }

    private int checksum() {
        CRC32C crc = new CRC32C();
        crc.update(code);
        return (int) crc.getValue();
    }
}
