package io.queztl.guests.registry;

import io.queztl.base.files.Home;
import io.queztl.base.tls.PemKeys;
import io.queztl.linux.ForeignErrors;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * How this host reaches servers: which proxy to use, which certificates to trust, and which to
 * present. Every download and upload takes these from here, also those of apt and git.
 */
public final class WebSettings {
    private static final String CERT_FILE = "SSL_CERT_FILE";
    private static final String CERT_DIR = "SSL_CERT_DIR";

    private final Home home;
    private final DockerSettings docker;

    /**
     * Reads the settings as they are now.
     *
     * @throws IOException if they are invalid
     */
    public WebSettings(Home home) throws IOException {
        this.home = home;
        docker = DockerSettings.read(home);
    }

    DockerSettings docker() {
        return docker;
    }

    /** Returns the proxies, which the caller closes. */
    EnvironmentProxies proxies() {
        Map<String, String> environment = new HashMap<>(home.environment());
        docker.addProxies(environment);
        return new EnvironmentProxies(new Home(environment));
    }

    /** The files and folders of authorities that the environment names. */
    private List<Path> namedAuthorities() {
        return Stream.concat(
                        Stream.of(home.environment().getOrDefault(CERT_FILE, "")),
                        Stream.of(home.environment().getOrDefault(CERT_DIR, "").split(":")))
                .filter(each -> !each.isEmpty())
                .map(Path::of)
                .toList();
    }

    private List<Path> certificateFiles(URI server, String ending) {
        return docker.certificateFolders(server).stream()
                .flatMap(folder -> Authorities.list(folder, ending).stream())
                .toList();
    }

    /**
     * Returns the TLS settings for one server.
     *
     * @param registry the registry that has referred to the server, or is the server; its
     *     authorities count too, but not its client certificate. Null for other downloads
     */
    SSLContext tls(URI server, @Nullable URI registry) throws IOException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            if (!server.getScheme().equalsIgnoreCase("https")) {
                context.init(new KeyManager[0], new TrustManager[0], null);
            } else if (registry != null && docker.isInsecure(server)) {
                context.init(keys(server), new TrustManager[] {new Authorities.Unchecked()}, null);
            } else {
                Authorities authorities = new Authorities();
                namedAuthorities().forEach(authorities::add);
                certificateFiles(server, ".crt").forEach(authorities::add);
                if (registry != null) {
                    certificateFiles(registry, ".crt").forEach(authorities::add);
                }
                context.init(keys(server), authorities.trust(), null);
            }
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException(
                    "cannot set up TLS for %s (%s)".formatted(server.getHost(), e.getMessage()), e);
        }
    }

    private KeyManager[] keys(URI server) throws IOException, GeneralSecurityException {
        List<Path> certificates = certificateFiles(server, ".cert");
        if (certificates.isEmpty()) {
            return new KeyManager[0];
        }
        Path certificate = certificates.getFirst();
        Path key = Path.of(certificate.toString().replaceFirst("\\.cert$", ".key"));
        if (!Files.isReadable(key)) {
            throw new IOException(
                    ("cannot read %s, the key of the client certificate beside it; the certificate"
                                    + " of an authority must end in .crt")
                            .formatted(key));
        }
        KeyManagerFactory factory = KeyManagerFactory.getInstance("SunX509");
        factory.init(PemKeys.read(certificate, key), new char[0]);
        return factory.getKeyManagers();
    }

    /** Describes a failed handshake, with what to do about it. */
    IOException explain(URI server, SSLException failure) {
        Path folder = docker.certificateFolders(server).getFirst();
        String name = String.valueOf(folder.getFileName());
        String text = "";
        if (ForeignErrors.isClientCertificateRefused(failure)) {
            text =
                    "%s requires a valid client certificate; add it as %s, with its key as client.key"
                            .formatted(name, folder.resolve("client.cert"));
        } else if (ForeignErrors.isCertificateForAnotherName(failure)) {
            text =
                    "the certificate of %s is for another name; use the name that it was issued for"
                            .formatted(name);
        }
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof CertificateExpiredException
                    || each instanceof CertificateNotYetValidException) {
                text =
                        ("the certificate of %s has expired or is not valid yet; check this host's"
                                        + " clock, or have it renewed")
                                .formatted(name);
            } else if (each instanceof CertPathBuilderException
                    || each instanceof CertPathValidatorException) {
                text =
                        ("the certificate of %s is not from a trusted authority; add the"
                                        + " authority's certificate as %s, or name it in %s%s")
                                .formatted(
                                        name, folder.resolve("ca.crt"), CERT_FILE, unread(server));
            }
        }
        return text.isEmpty()
                ? new TlsException(
                        "the TLS connection to %s failed (%s)"
                                .formatted(name, failure.getMessage()),
                        false,
                        failure)
                : new TlsException(text, true, failure);
    }

    private String unread(URI server) {
        List<Path> places = new ArrayList<>(namedAuthorities());
        places.addAll(certificateFiles(server, ".crt"));
        return places.stream()
                .filter(each -> !Files.isReadable(each))
                .map(" (%s cannot be read)"::formatted)
                .findFirst()
                .orElse("");
    }

    /** A failed handshake. */
    static final class TlsException extends IOException {
        private static final long serialVersionUID = 1L;

        private final boolean aboutCertificate;

        private TlsException(String message, boolean aboutCertificate, SSLException cause) {
            super(message, cause);
            this.aboutCertificate = aboutCertificate;
        }

        /** Whether either side has rejected the other's certificate. */
        boolean isAboutCertificate() {
            return aboutCertificate;
        }

        /** Whether the server has answered with something other than TLS. */
        boolean isPlainServer() {
            return getCause() instanceof IOException cause && ForeignErrors.isPlainServer(cause);
        }
    }

    /**
     * Passes the settings to apt or git, which read neither Docker's files nor OpenSSL's variables.
     *
     * @param environment the program's
     * @param bundle a file that may be written, and must last as long as the program
     * @param server the one that the program will ask, if that is known
     * @return whether the program must be configured to trust the authorities in {@code bundle}
     */
    public boolean passOn(Map<String, String> environment, Path bundle, @Nullable URI server)
            throws IOException {
        docker.addProxies(environment);
        List<Path> added = new ArrayList<>(namedAuthorities());
        if (server != null) {
            added.addAll(certificateFiles(server, ".crt"));
        }
        if (!added.isEmpty()) {
            Authorities authorities = new Authorities();
            added.forEach(authorities::add);
            Files.writeString(bundle, authorities.bundle());
        }
        return !added.isEmpty();
    }
}
