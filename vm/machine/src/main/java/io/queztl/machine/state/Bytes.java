package io.queztl.machine.state;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;

/** Immutable bytes that are compared by content; state records use them in place of arrays. */
public final class Bytes {
    private static final int SHOWN = 32;

    private final byte[] bytes;

    private Bytes(byte[] bytes) {
        this.bytes = bytes;
    }

    /** A copy of an array. */
    public static Bytes of(byte... bytes) {
        return new Bytes(bytes.clone());
    }

    /** How many there are. */
    public int size() {
        return bytes.length;
    }

    /** A copy as an array. */
    public byte[] toArray() {
        return bytes.clone();
    }

    /** All of them to be read, numbers in little-endian order. */
    public ByteBuffer buffer() {
        return ByteBuffer.wrap(bytes).asReadOnlyBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Bytes b && Arrays.equals(bytes, b.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    /** Size and first bytes, for messages. */
    @Override
    public String toString() {
        boolean all = bytes.length <= SHOWN;
        String shown = HexFormat.of().formatHex(bytes, 0, all ? bytes.length : SHOWN);
        return "%d bytes: %s%s".formatted(bytes.length, shown, all ? "" : "...");
    }
}
