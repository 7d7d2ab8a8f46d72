package io.queztl.base.tls;

import io.queztl.linux.DurableFiles;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** The certificate of a daemon's TCP port, which clients can know by its fingerprint. */
public final class ServerCertificate {
    /**
     * The name that every self-signed certificate has, whatever becomes of its host's addresses.
     */
    private static final String NAME = "queztl";

    private static final int MAX_ADDRESSES = 100;

    private ServerCertificate() {}

    /**
     * Writes a self-signed certificate and its key as PEM, unless the file exists. It is valid for
     * {@code queztl}, {@code localhost}, and the host's present name and addresses.
     *
     * @param listenHost a further name or address; null for none
     */
    public static void createIfMissing(Path file, @Nullable String listenHost) throws IOException {
        if (Files.exists(file)) {
            return;
        }
        Set<String> hosts = new LinkedHashSet<>(List.of(NAME, "localhost"));
        hosts.add(
                Files.readString(Path.of("/proc/sys/kernel/hostname"), StandardCharsets.ISO_8859_1)
                        .strip());
        Set<InetAddress> addresses = new LinkedHashSet<>();
        if (listenHost != null) {
            try {
                addresses.add(InetAddress.ofLiteral(listenHost));
            } catch (IllegalArgumentException e) {
                hosts.add(listenHost);
            }
        }
        NetworkInterface.networkInterfaces()
                .flatMap(NetworkInterface::inetAddresses)
                .limit(MAX_ADDRESSES)
                .forEach(addresses::add);
        addresses.removeIf(each -> each.isAnyLocalAddress() || each.isLinkLocalAddress());
        hosts.removeIf(host -> !host.matches("[A-Za-z0-9-]{1,63}(\\.[A-Za-z0-9-]{1,63}){0,20}"));
        KeyPair key = Identity.newKey();
        try {
            // OpenSSL tells the certificates of one file apart by their subjects.
            String subject = NAME + " " + Identity.fingerprint(key.getPublic()).substring(0, 16);
            Certificate certificate = Certificates.selfSigned(subject, key, hosts, addresses);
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
        return fingerprint(certificate(store));
    }

    /** Returns that certificate as PEM, without its key. */
    public static String text(KeyStore store) {
        try {
            return pem("CERTIFICATE", certificate(store).getEncoded());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns whether it has any name that a client could verify. */
    public static boolean hasNames(KeyStore store) {
        return certificate(store).getExtensionValue("2.5.29.17") != null; // subjectAltName
    }

    private static X509Certificate certificate(KeyStore store) {
        try {
            return (X509Certificate) store.getCertificate(store.aliases().nextElement());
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
