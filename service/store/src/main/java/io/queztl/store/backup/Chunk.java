package io.queztl.store.backup;

import io.queztl.linux.Sha256;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * An entry of an index: where some bytes are stored, and their hash.
 *
 * @param number its position in its stream; for a disk, the unit
 * @param pack the pack's id, in hexadecimal like the hash
 * @param length 0 for a unit of zeros, which is in no pack
 */
public record Chunk(int number, String pack, int offset, int length, String hash) {
    static final int PACK_ID_BYTES = 12;
    static final int HASH_BYTES = 24;

    /** The size of an encoded entry. */
    static final int BYTES = 3 * Integer.BYTES + PACK_ID_BYTES + HASH_BYTES;

    /** How many numbers an index covers. */
    static final int PER_INDEX = 2048;

    private static final int MAX_LENGTH = 128 << 10;
    private static final HexFormat HEX = HexFormat.of();
    private static final Pattern PACK = Pattern.compile("[0-9a-f]{24}");

    /** Checks the ranges, and the pack's id, which becomes a file name. */
    public Chunk {
        if ((number | offset | length) < 0 || length > MAX_LENGTH || !isPack(pack)) {
            throw new IllegalArgumentException("invalid chunk");
        }
    }

    static boolean isPack(String id) {
        return PACK.matcher(id).matches();
    }

    static Chunk zeros(int number) {
        return new Chunk(number, "00".repeat(PACK_ID_BYTES), 0, 0, "00".repeat(HASH_BYTES));
    }

    static String hash(byte[] data, int length) {
        MessageDigest digest = Sha256.create();
        digest.update(data, 0, length);
        return HEX.formatHex(digest.digest(), 0, HASH_BYTES);
    }

    Chunk at(int other) {
        return new Chunk(other, pack, offset, length, hash);
    }

    void encode(ByteBuffer index) {
        index.putInt(number)
                .put(HEX.parseHex(pack))
                .putInt(offset)
                .putInt(length)
                .put(HEX.parseHex(hash));
    }

    static Chunk decode(ByteBuffer index) {
        return new Chunk(
                index.getInt(),
                hex(index, PACK_ID_BYTES),
                index.getInt(),
                index.getInt(),
                hex(index, HASH_BYTES));
    }

    private static String hex(ByteBuffer index, int count) {
        byte[] bytes = new byte[count];
        index.get(bytes);
        return HEX.formatHex(bytes);
    }
}
