import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.Collections;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Adds the host's certificate authorities to those of the downloaded JDK that runs this program.
 * Debian's JDK packages have none, and no JDK has that of a company's proxy.
 */
final class HostCertificates {
    private static final Pattern PEM =
            Pattern.compile("-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----");

    private HostCertificates() {}

    public static void main(String[] arguments) throws IOException, GeneralSecurityException {
        Optional<Path> bundle =
                Stream.of(
                                System.getenv().getOrDefault("SSL_CERT_FILE", ""),
                                "/etc/ssl/certs/ca-certificates.crt",
                                "/etc/pki/tls/certs/ca-bundle.crt",
                                "/etc/ssl/ca-bundle.pem",
                                "/etc/ssl/cert.pem")
                        .map(Path::of)
                        .filter(Files::isRegularFile)
                        .findFirst();
        if (bundle.isEmpty()) {
            return;
        }
        Path file = Path.of(System.getProperty("java.home"), "lib/security/cacerts");
        // Unlike PKCS #12, this format can be read without its password.
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        if (Files.exists(file)) {
            KeyStore own = KeyStore.getInstance(file.toFile(), (char[]) null);
            for (String alias : Collections.list(own.aliases())) {
                store.setCertificateEntry(alias, own.getCertificate(alias));
            }
        }
        Matcher pem = PEM.matcher(Files.readString(bundle.get(), StandardCharsets.ISO_8859_1));
        while (pem.find()) {
            add(store, pem.group());
        }
        // The file may be a link to one of the host's.
        Files.deleteIfExists(file);
        try (OutputStream out = Files.newOutputStream(file)) {
            store.store(out, "changeit".toCharArray());
        }
    }

    private static void add(KeyStore store, String pem) throws GeneralSecurityException {
        Certificate certificate;
        try {
            byte[] bytes = pem.getBytes(StandardCharsets.ISO_8859_1);
            certificate =
                    CertificateFactory.getInstance("X.509")
                            .generateCertificate(new ByteArrayInputStream(bytes));
        } catch (CertificateException e) {
            // Java could not use this certificate, and the others do not depend on it.
            return;
        }
        if (store.getCertificateAlias(certificate) == null) {
            store.setCertificateEntry("host-" + store.size(), certificate);
        }
    }
}
