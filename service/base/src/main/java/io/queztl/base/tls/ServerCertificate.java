package io.queztl.base.tls;

import io.queztl.linux.DurableFiles;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.time.Instant;
import java.util.Base64;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/** The certificate of a daemon's TCP port, which clients can know by its fingerprint. */
public final class ServerCertificate {
    private ServerCertificate() {}

    /** Writes a self-signed certificate and its key as PEM, unless the file exists. */
    public static void createIfMissing(Path file) throws IOException {
        if (Files.exists(file)) {
            return;
        }
        KeyPair key = Identity.newKey();
        try {
            Certificate certificate =
                    Certificates.issue(
                            "queztl",
                            key.getPublic(),
                            key.getPrivate(),
                            Instant.EPOCH,
                            Identity.NEVER);
            String text =
                    pem("CERTIFICATE", certificate.getEncoded())
                            + pem("PRIVATE KEY", key.getPrivate().getEncoded());
            DurableFiles.create(file, text.getBytes(StandardCharsets.US_ASCII));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String pem(String label, byte[] bytes) {
        return "-----BEGIN %s-----\n%s\n-----END %1$s-----\n"
                .formatted(
                        label, Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(bytes));
    }

    /** Returns the fingerprint of the certificate that {@link PemKeys#read} has loaded. */
    public static String fingerprint(KeyStore store) {
        try {
            return fingerprint(store.getCertificate(store.aliases().nextElement()));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The SHA-256 of the whole certificate, which browsers and OpenSSL also show. */
    private static String fingerprint(Certificate certificate) {
        try {
            return Sha256.hex(certificate.getEncoded());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns a client's configuration that trusts one certificate, under any host name. */
    public static SSLContext pinned(String expected) {
        TrustManager trust =
                new PinningTrustManager(chain -> {
                    String actual = fingerprint(chain[0]);
                    if (!actual.equals(expected)) {
                        throw new CertificateException(
                                "its certificate has another fingerprint, " + actual);
                    }
                });
        try {
            SSLContext context = SSLContext.getInstance("TLSv1.3");
            context.init(null, new TrustManager[] {trust}, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}
