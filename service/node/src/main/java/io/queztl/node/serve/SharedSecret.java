package io.queztl.node.serve;

import io.queztl.base.CommandException;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.TlsConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * The secret that all nodes of a self-forming cluster have. It is never sent: each end of a TLS
 * connection sends an HMAC of its role and of both ends' keys, which is useless on any other
 * connection, so a man in the middle cannot pass it on.
 */
public final class SharedSecret {
    /** Anyone who poses as a peer receives a proof, and can then try secrets at leisure. */
    private static final int MIN_BYTES = 24;

    private static final String ALGORITHM = "HmacSHA256";

    private final SecretKeySpec key;

    /**
     * Takes a secret, without the white space around it.
     *
     * @throws CommandException if it is too short
     */
    public SharedSecret(byte[] given) {
        byte[] bytes =
                new String(given, StandardCharsets.ISO_8859_1)
                        .strip()
                        .getBytes(StandardCharsets.ISO_8859_1);
        if (bytes.length < MIN_BYTES) {
            throw CommandException.usage(
                    "the cluster's secret has fewer than %d characters; create one with 'head -c 24 /dev/urandom | base64'."
                            .formatted(MIN_BYTES));
        }
        key = new SecretKeySpec(bytes, ALGORITHM);
    }

    /** Proves the secret to a server, and checks the server's proof. */
    void proveAsClient(TlsConnection tls, Identity own) throws IOException {
        tls.out().write(proof("client", own.fingerprint(), tls.peer()));
        expect(tls, proof("server", own.fingerprint(), tls.peer()));
    }

    /** Checks a client's proof, and only then sends its own. */
    void proveAsServer(TlsConnection tls, Identity own) throws IOException {
        expect(tls, proof("client", tls.peer(), own.fingerprint()));
        tls.out().write(proof("server", tls.peer(), own.fingerprint()));
    }

    private static void expect(TlsConnection tls, byte[] proof) throws IOException {
        if (!MessageDigest.isEqual(proof, tls.in().readNBytes(proof.length))) {
            throw new IOException("it has another secret");
        }
    }

    private byte[] proof(String role, String client, String server) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(key);
            return mac.doFinal(
                    String.join(" ", "queztl-serve-1", role, client, server)
                            .getBytes(StandardCharsets.US_ASCII));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}
