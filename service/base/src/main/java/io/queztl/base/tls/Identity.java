package io.queztl.base.tls;

import io.queztl.base.Secret;
import io.queztl.linux.Sha256;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A long-term key, known to others by its fingerprint. It signs short-lived TLS certificates, each
 * for a new key, and renews them when half of their lifetime is over. Thread-safe.
 */
public final class Identity {
    /** A certificate is also valid this long before it was issued, because clocks differ. */
    static final Duration LIFETIME = Duration.ofDays(30);

    static final Instant NEVER = Instant.parse("9999-12-31T23:59:59Z");

    private final KeyPair key;
    private final String fingerprint;
    private @Nullable Credentials credentials;

    /**
     * What a TLS handshake needs.
     *
     * @param chain the certificate for {@code key}, and then that of the long-term key
     */
    record Credentials(PrivateKey key, List<X509Certificate> chain, Instant issued) {}

    private Identity(KeyPair key) {
        this.key = key;
        fingerprint = fingerprint(key.getPublic());
    }

    /** Returns a new identity. */
    public static Identity generate() {
        return new Identity(newKey());
    }

    /**
     * Reads the result of {@link #encode}.
     *
     * @throws IllegalArgumentException if the text is no key
     */
    public static Identity decode(Secret text) {
        String[] parts = text.reveal().strip().split("\\.", -1);
        if (parts.length != 2) {
            throw new IllegalArgumentException("invalid key");
        }
        try {
            KeyFactory keys = KeyFactory.getInstance("EC");
            Base64.Decoder base64 = Base64.getDecoder();
            return new Identity(
                    new KeyPair(
                            keys.generatePublic(new X509EncodedKeySpec(base64.decode(parts[0]))),
                            keys.generatePrivate(
                                    new PKCS8EncodedKeySpec(base64.decode(parts[1])))));
        } catch (GeneralSecurityException e) {
            throw new IllegalArgumentException("invalid key", e);
        }
    }

    /** Returns the public (X.509) and the private (PKCS #8) key in Base64, joined by a dot. */
    public Secret encode() {
        Base64.Encoder base64 = Base64.getEncoder();
        return Secret.of(
                base64.encodeToString(key.getPublic().getEncoded())
                        + "."
                        + base64.encodeToString(key.getPrivate().getEncoded()));
    }

    /** Returns the SHA-256 of the public key, in hexadecimal. */
    public String fingerprint() {
        return fingerprint;
    }

    static String fingerprint(PublicKey key) {
        return Sha256.hex(key.getEncoded());
    }

    /** Returns credentials that are valid at the given time. */
    synchronized Credentials credentials(Instant now) {
        if (credentials == null
                || Duration.between(credentials.issued(), now)
                                .abs()
                                .compareTo(LIFETIME.dividedBy(2))
                        > 0) {
            KeyPair fresh = newKey();
            PrivateKey issuer = key.getPrivate();
            try {
                credentials =
                        new Credentials(
                                fresh.getPrivate(),
                                List.of(
                                        Certificates.issue(
                                                "queztl TLS",
                                                fresh.getPublic(),
                                                issuer,
                                                now.minus(LIFETIME),
                                                now.plus(LIFETIME)),
                                        Certificates.issue(
                                                "queztl",
                                                key.getPublic(),
                                                issuer,
                                                Instant.EPOCH,
                                                NEVER)),
                                now);
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException(e);
            }
        }
        return credentials;
    }

    static KeyPair newKey() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
            generator.initialize(new ECGenParameterSpec("secp256r1"));
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}
