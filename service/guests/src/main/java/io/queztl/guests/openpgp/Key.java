package io.queztl.guests.openpgp;

import java.math.BigInteger;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PublicKey;
import java.security.Signature;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPublicKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A public key or subkey of version 4 (5.5.2): RSA of at least 2048 bits, ECDSA or Ed25519. */
final class Key {
    private static final int RSA = 1, ECDSA = 19, EDDSA = 22;
    private static final int MIN_RSA_BITS = 2048;
    private static final int ED25519_BYTES = 32;

    private static final String ED25519_OID = "2b06010401da470f01";
    private static final Map<String, String> CURVES =
            Map.of(
                    "2a8648ce3d030107", "secp256r1",
                    "2b81040022", "secp384r1",
                    "2b81040023", "secp521r1");

    /** What precedes an Ed25519 key in X.509's encoding (RFC 8410, 4). */
    private static final byte[] X509_PREFIX = HexFormat.of().parseHex("302a300506032b6570032100");

    private final byte[] hashed;
    private final long created;
    private final int algorithm;
    private final PublicKey key;

    private Key(ByteBuffer body) throws GeneralSecurityException {
        hashed =
                Packet.joined(
                        ByteBuffer.allocate(3)
                                .put((byte) 0x99)
                                .putChar((char) body.limit())
                                .array(),
                        body.array());
        if (body.get() != Packet.VERSION) {
            throw new GeneralSecurityException("unknown version");
        }
        created = Integer.toUnsignedLong(body.getInt());
        algorithm = body.get();
        key =
                switch (algorithm) {
                    case RSA -> rsa(body);
                    case ECDSA, EDDSA -> onCurve(body, algorithm == EDDSA);
                    default -> throw new GeneralSecurityException("unknown algorithm");
                };
    }

    /** Reads a key's packet; returns null if it is damaged, or of a kind that is not accepted. */
    static @Nullable Key of(Packet packet) {
        try {
            return new Key(packet.body());
        } catch (GeneralSecurityException | BufferUnderflowException e) {
            return null;
        }
    }

    private static PublicKey rsa(ByteBuffer body) throws GeneralSecurityException {
        BigInteger modulus = new BigInteger(1, Packet.integer(body));
        BigInteger exponent = new BigInteger(1, Packet.integer(body));
        if (modulus.bitLength() < MIN_RSA_BITS) {
            throw new GeneralSecurityException("the key is too short");
        }
        return KeyFactory.getInstance("RSA")
                .generatePublic(new RSAPublicKeySpec(modulus, exponent));
    }

    private static PublicKey onCurve(ByteBuffer body, boolean edwards)
            throws GeneralSecurityException {
        String oid = HexFormat.of().formatHex(Packet.take(body, body.get()));
        ByteBuffer point = ByteBuffer.wrap(Packet.integer(body));
        byte _ = point.get(); // names the point's format, of which each curve has one
        if (edwards && oid.equals(ED25519_OID)) {
            byte[] encoded = Packet.joined(X509_PREFIX, Packet.take(point, ED25519_BYTES));
            return KeyFactory.getInstance("Ed25519")
                    .generatePublic(new X509EncodedKeySpec(encoded));
        }
        String name = CURVES.get(oid);
        if (edwards || name == null) {
            throw new GeneralSecurityException("unknown curve");
        }
        AlgorithmParameters curve = AlgorithmParameters.getInstance("EC");
        curve.init(new ECGenParameterSpec(name));
        BigInteger x = new BigInteger(1, Packet.take(point, point.remaining() / 2));
        BigInteger y = new BigInteger(1, Packet.take(point, point.remaining()));
        ECParameterSpec parameters = curve.getParameterSpec(ECParameterSpec.class);
        return KeyFactory.getInstance("EC")
                .generatePublic(new ECPublicKeySpec(new ECPoint(x, y), parameters));
    }

    /** Returns the key as signatures and its fingerprint cover it (5.2.4). */
    byte[] hashed() {
        return hashed;
    }

    /** Returns the time of its creation, in seconds since 1970. */
    long created() {
        return created;
    }

    /** Returns its fingerprint (5.5.4.2), in upper case. */
    String fingerprint() {
        return HexFormat.of().withUpperCase().formatHex(Hash.SHA_1.start().digest(hashed));
    }

    /** Whether it has made a signature, given the digest that results from the signed data. */
    boolean hasMade(SignaturePacket signature, byte[] digest) {
        List<byte[]> values = signature.values();
        if (signature.algorithm() != algorithm || values.size() != (algorithm == RSA ? 1 : 2)) {
            return false;
        }
        try {
            return switch (key) {
                case RSAPublicKey rsa ->
                        verifies(
                                "NONEwithRSA",
                                signature.hash().digestInfo(digest),
                                values,
                                rsa.getModulus().bitLength());
                case ECPublicKey ec ->
                        verifies(
                                "NONEwithECDSAinP1363Format",
                                digest,
                                values,
                                ec.getParams().getOrder().bitLength());
                default -> verifies("Ed25519", digest, values, ED25519_BYTES * Byte.SIZE);
            };
        } catch (GeneralSecurityException e) {
            return false; // such as the signature of a longer key
        }
    }

    /** The JDK takes the integers with their leading zeros, which OpenPGP leaves out. */
    private boolean verifies(String name, byte[] data, List<byte[]> integers, int bits)
            throws GeneralSecurityException {
        byte[] value = {};
        for (byte[] each : integers) {
            value = Packet.joined(value, new byte[Math.max((bits + 7) / 8 - each.length, 0)], each);
        }
        Signature check = Signature.getInstance(name);
        check.initVerify(key);
        check.update(data);
        return check.verify(value);
    }
}
