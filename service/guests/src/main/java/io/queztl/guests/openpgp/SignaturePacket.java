package io.queztl.guests.openpgp;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A signature of version 4 (5.2.3). Times are in seconds since 1970. */
final class SignaturePacket {
    // Types of signatures (5.2.1).
    static final int BINARY = 0, TEXT = 1, FIRST_CERTIFICATION = 0x10, LAST_CERTIFICATION = 0x13;
    static final int SUBKEY_BINDING = 0x18, PRIMARY_BINDING = 0x19, DIRECT = 0x1f;
    static final int KEY_REVOCATION = 0x20, SUBKEY_REVOCATION = 0x28;

    // Types of subpackets (5.2.3.7).
    private static final int CREATED = 2, LIFETIME = 3, KEY_LIFETIME = 9, KEY_FLAGS = 27;
    private static final int EMBEDDED = 32, CRITICAL = 0x80;

    /** Those that are read here or do not restrict a signature. No other may be critical. */
    private static final Set<Integer> UNDERSTOOD =
            Set.of(2, 3, 4, 5, 7, 9, 11, 12, 16, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 32, 33);

    private static final int MAY_SIGN = 2;

    private final int type;
    private final int algorithm;
    private final Hash hash;
    private final byte[] hashed;
    private final Map<Integer, byte[]> subpackets = new HashMap<>();
    private final List<byte[]> values = new ArrayList<>();

    private SignaturePacket(ByteBuffer body) {
        if (body.get() != Packet.VERSION) {
            throw new IllegalArgumentException("unknown version");
        }
        type = body.get();
        algorithm = body.get();
        hash = Hash.of(body.get());
        readSubpackets(body, true);
        hashed = Arrays.copyOf(body.array(), body.position());
        readSubpackets(body, false);
        char _ = body.getChar(); // the start of the digest
        while (body.hasRemaining()) {
            values.add(Packet.integer(body));
        }
    }

    /** Reads a packet's body; returns null if it is damaged, or of a kind that is not accepted. */
    static @Nullable SignaturePacket of(ByteBuffer body) {
        try {
            return new SignaturePacket(body);
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            return null;
        }
    }

    /** Anyone can change those that are not signed, so only an embedded signature counts there. */
    private void readSubpackets(ByteBuffer body, boolean signed) {
        ByteBuffer area = ByteBuffer.wrap(Packet.take(body, body.getChar()));
        while (area.hasRemaining()) {
            int length = Packet.length(area, true);
            int tag = area.get() & 0xff;
            int kind = tag & ~CRITICAL;
            byte[] content = Packet.take(area, length - 1);
            if (signed && tag >= CRITICAL && !UNDERSTOOD.contains(kind)) {
                throw new IllegalArgumentException("unknown critical subpacket");
            }
            if (signed || kind == EMBEDDED) {
                subpackets.put(kind, content);
            }
        }
    }

    int type() {
        return type;
    }

    int algorithm() {
        return algorithm;
    }

    Hash hash() {
        return hash;
    }

    /** Returns the integers that the key has computed. */
    List<byte[]> values() {
        return values;
    }

    long created() {
        return seconds(CREATED);
    }

    boolean hasExpired(long now) {
        return seconds(LIFETIME) != 0 && created() + seconds(LIFETIME) <= now;
    }

    /** Returns how long the signed key is valid after its creation; 0 if it does not say. */
    long keyLifetime() {
        return seconds(KEY_LIFETIME);
    }

    private long seconds(int kind) {
        return subpackets.get(kind) instanceof byte[] value && value.length == Integer.BYTES
                ? Integer.toUnsignedLong(ByteBuffer.wrap(value).getInt())
                : 0;
    }

    /** Whether it reserves the signed key for other purposes than signing data. */
    boolean forbidsSigning() {
        return subpackets.get(KEY_FLAGS) instanceof byte[] flags
                && (flags.length == 0 || (flags[0] & MAY_SIGN) == 0);
    }

    @Nullable SignaturePacket embedded() {
        return subpackets.get(EMBEDDED) instanceof byte[] body ? of(ByteBuffer.wrap(body)) : null;
    }

    /** Completes a digest of the signed data with the signature's own fields (5.2.4). */
    byte[] digest(MessageDigest data) {
        data.update(hashed);
        data.update(new byte[] {Packet.VERSION, -1});
        return data.digest(ByteBuffer.allocate(Integer.BYTES).putInt(hashed.length).array());
    }

    /** Whether a key has made it over some data. */
    boolean isBy(Key key, byte[]... data) {
        MessageDigest digest = hash.start();
        digest.update(Packet.joined(data));
        return key.hasMade(this, digest(digest));
    }
}
