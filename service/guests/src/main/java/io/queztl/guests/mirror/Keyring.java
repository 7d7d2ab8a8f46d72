package io.queztl.guests.mirror;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.MessageDigest;
import java.security.PublicKey;
import java.security.Signature;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.RSAPublicKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Trusted OpenPGP keys, which verify cleartext signatures (RFC 9580, 7) with the JDK's algorithms:
 * a host without apt may have no {@code gpgv} either. It accepts version 4 signatures with SHA-2,
 * by RSA keys of at least 2048 bits or by Ed25519 keys. Every key and subkey of a key file is
 * trusted unless the file revokes it; expiry dates of keys are not checked.
 */
final class Keyring {
    private static final int VERSION = 4;
    private static final int RSA = 1, EDDSA = 22;
    private static final int MIN_RSA_BITS = 2048;
    private static final int ED25519_BYTES = 32;

    // Types of signatures (5.2.1).
    private static final int TEXT = 1, KEY_REVOKED = 0x20, SUBKEY_REVOKED = 0x28;

    private static final Map<Integer, String> HASHES =
            Map.of(8, "SHA-256", 9, "SHA-384", 10, "SHA-512");
    private static final byte[] ED25519_OID = HexFormat.of().parseHex("2b06010401da470f01");

    /** What precedes an Ed25519 key in X.509's encoding (RFC 8410, 4). */
    private static final byte[] X509_PREFIX = HexFormat.of().parseHex("302a300506032b6570032100");

    private final List<PublicKey> keys = new ArrayList<>();

    /** Adds the keys of a file, binary or armored. */
    void add(byte[] file) throws IOException {
        String text = new String(file, ISO_8859_1);
        try {
            List<Packet> packets =
                    text.contains("-----BEGIN PGP PUBLIC KEY BLOCK-----")
                            ? Packet.ofArmor(text.lines().map(String::strip).toList())
                            : Packet.of(file);
            boolean revoked = false;
            PublicKey last = null;
            for (Packet packet : packets) {
                ByteBuffer body = packet.body();
                if (packet.type() == Packet.KEY || packet.type() == Packet.SUBKEY) {
                    revoked &= packet.type() == Packet.SUBKEY;
                    last = revoked ? null : key(body);
                    if (last != null) {
                        keys.add(last);
                    }
                } else if (packet.type() == Packet.SIGNATURE && body.get() == VERSION) {
                    int type = body.get();
                    revoked |= type == KEY_REVOKED;
                    if (last != null && (type == KEY_REVOKED || type == SUBKEY_REVOKED)) {
                        keys.removeAll(List.of(last));
                    }
                }
            }
        } catch (IllegalArgumentException | BufferUnderflowException | GeneralSecurityException e) {
            throw new IOException("it is not a file of OpenPGP keys", e);
        }
    }

    /** Reads a key (5.5.2); returns null if it is of a kind that is not accepted. */
    private static @Nullable PublicKey key(ByteBuffer body) throws GeneralSecurityException {
        if (body.get() != VERSION) {
            return null;
        }
        int _ = body.getInt(); // creation time
        int algorithm = body.get();
        if (algorithm == RSA) {
            BigInteger modulus = new BigInteger(1, Packet.integer(body));
            BigInteger exponent = new BigInteger(1, Packet.integer(body));
            return modulus.bitLength() < MIN_RSA_BITS
                    ? null
                    : KeyFactory.getInstance("RSA")
                            .generatePublic(new RSAPublicKeySpec(modulus, exponent));
        }
        if (algorithm == EDDSA && Arrays.equals(Packet.take(body, body.get()), ED25519_OID)) {
            // The point has a prefix of one byte.
            byte[] point = padded(Packet.integer(body), 1 + ED25519_BYTES);
            byte[] encoded = joined(X509_PREFIX, Arrays.copyOfRange(point, 1, point.length));
            return KeyFactory.getInstance("Ed25519")
                    .generatePublic(new X509EncodedKeySpec(encoded));
        }
        return null;
    }

    /**
     * Returns the text that one of the keys has signed, and nothing else of the document.
     *
     * @return null if there is no such signature
     */
    @Nullable String signedText(byte[] document) {
        List<String> lines = new String(document, ISO_8859_1).lines().toList();
        int start = lines.indexOf("") + 1;
        int end = lines.indexOf("-----BEGIN PGP SIGNATURE-----");
        if (start == 0
                || end < start
                || !lines.getFirst().equals("-----BEGIN PGP SIGNED MESSAGE-----")) {
            return null;
        }
        List<String> text = lines.subList(start, end).stream().map(Keyring::canonical).toList();
        byte[] signed = String.join("\r\n", text).getBytes(ISO_8859_1);
        try {
            for (Packet packet : Packet.ofArmor(lines.subList(end, lines.size()))) {
                if (packet.type() == Packet.SIGNATURE && isValid(packet.body(), signed)) {
                    return String.join("\n", text);
                }
            }
            return null;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            return null;
        }
    }

    /** Removes the escape of a leading dash, and trailing spaces and tabs (7.2). */
    private static String canonical(String line) {
        int start = line.startsWith("- ") ? 2 : 0;
        int end = line.length();
        while (end > start && (line.charAt(end - 1) == ' ' || line.charAt(end - 1) == '\t')) {
            end--;
        }
        return line.substring(start, end);
    }

    /** Checks a signature packet (5.2.3) against every key. */
    private boolean isValid(ByteBuffer body, byte[] text) {
        if (body.get() != VERSION || body.get() != TEXT) {
            return false;
        }
        int algorithm = body.get();
        String hash = HASHES.get((int) body.get());
        if (hash == null || algorithm != RSA && algorithm != EDDSA) {
            return false;
        }
        Packet.take(body, body.getChar()); // hashed subpackets
        int hashed = body.position();
        byte[] trailer =
                ByteBuffer.allocate(6).put((byte) VERSION).put((byte) -1).putInt(hashed).array();
        byte[] data = joined(text, Arrays.copyOf(body.array(), hashed), trailer);
        Packet.take(body, body.getChar() + 2); // other subpackets, and the start of the hash
        byte[] first = Packet.integer(body);
        byte[] value =
                algorithm == RSA
                        ? first
                        : joined(
                                padded(first, ED25519_BYTES),
                                padded(Packet.integer(body), ED25519_BYTES));
        return keys.stream()
                .filter(key -> key instanceof RSAPublicKey == (algorithm == RSA))
                .anyMatch(key -> verifies(key, hash, data, value));
    }

    private static boolean verifies(PublicKey key, String hash, byte[] data, byte[] value) {
        try {
            if (key instanceof RSAPublicKey rsa) {
                Signature check = Signature.getInstance(hash.replace("-", "") + "withRSA");
                check.initVerify(key);
                check.update(data);
                return check.verify(padded(value, (rsa.getModulus().bitLength() + 7) / 8));
            }
            Signature check = Signature.getInstance("Ed25519");
            check.initVerify(key);
            check.update(MessageDigest.getInstance(hash).digest(data));
            return check.verify(value);
        } catch (GeneralSecurityException e) {
            return false; // such as the signature of a longer key
        }
    }

    /** Restores the leading zeros of an integer. */
    private static byte[] padded(byte[] integer, int bytes) {
        return joined(new byte[Math.max(bytes - integer.length, 0)], integer);
    }

    private static byte[] joined(byte[]... parts) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            all.writeBytes(part);
        }
        return all.toByteArray();
    }
}
