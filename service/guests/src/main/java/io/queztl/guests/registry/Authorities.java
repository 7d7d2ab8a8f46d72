package io.queztl.guests.registry;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;

/** The certificate authorities of the host, and those that are added from files in PEM. */
final class Authorities {
    private static final Pattern PEM =
            Pattern.compile("-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----");
    private static final long MAX_FILE_BYTES = 16 << 20;

    /** The stores of Debian, Alpine and Arch, of Fedora, and of SUSE. */
    private static final List<String> SYSTEM =
            List.of(
                    "/etc/ssl/certs",
                    "/etc/ssl/cert.pem",
                    "/etc/pki/tls/certs/ca-bundle.crt",
                    "/etc/ssl/ca-bundle.pem");

    /** As text: the stores hold each certificate several times. */
    private final Set<String> certificates = new LinkedHashSet<>();

    Authorities() {
        SYSTEM.forEach(each -> add(Path.of(each)));
    }

    /** Adds a file, or the files of a folder. What cannot be read is left out, as in OpenSSL. */
    void add(Path place) {
        for (Path file : Files.isDirectory(place) ? list(place, "") : List.of(place)) {
            try {
                if (Files.isRegularFile(file) && Files.size(file) <= MAX_FILE_BYTES) {
                    Matcher pem = PEM.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
                    while (pem.find()) {
                        certificates.add(pem.group());
                    }
                }
            } catch (IOException e) {
                // The other certificates do not depend on it.
            }
        }
    }

    /** The files of a folder whose names have an ending; none if it cannot be read. */
    static List<Path> list(Path folder, String ending) {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(ending)).sorted().toList();
        } catch (IOException e) {
            return List.of();
        }
    }

    /** All in PEM. */
    String bundle() {
        return String.join("\n", certificates) + "\n";
    }

    /** Trusts these authorities and the JVM's. */
    TrustManager[] trust() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init((KeyStore) null);
        for (Certificate each :
                ((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers()) {
            store.setCertificateEntry("jvm-" + store.size(), each);
        }
        CertificateFactory parser = CertificateFactory.getInstance("X.509");
        for (String pem : certificates) {
            try {
                byte[] bytes = pem.getBytes(StandardCharsets.ISO_8859_1);
                store.setCertificateEntry(
                        "host-" + store.size(),
                        parser.generateCertificate(new ByteArrayInputStream(bytes)));
            } catch (CertificateException e) {
                // The other certificates do not depend on it.
            }
        }
        factory.init(store);
        return factory.getTrustManagers();
    }

    /** Accepts every server, for a registry that the user has declared insecure. */
    static final class Unchecked extends X509ExtendedTrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type)
                throws CertificateException {
            throw new CertificateException("this is no server");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            checkClientTrusted(chain, type);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            checkClientTrusted(chain, type);
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
