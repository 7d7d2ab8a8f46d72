package io.queztl.base.tls;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Loads a TLS certificate and its private key from PEM files. */
public final class PemKeys {
    private static final Pattern KEY =
            Pattern.compile("-----BEGIN (RSA |EC |)PRIVATE KEY-----([^-]+)-----END ");

    private PemKeys() {}

    /**
     * Reads both into a key store.
     *
     * @param key null if it is in the certificate's file
     */
    public static KeyStore read(Path certificate, @Nullable Path key) {
        Path file = key == null ? certificate : key;
        try {
            // The JDK would read a key in the same file as a certificate.
            String text =
                    Files.readString(certificate, StandardCharsets.ISO_8859_1)
                            .replaceAll(KEY.pattern() + "[^-]+-----\\s*", "");
            InputStream in = new ByteArrayInputStream(text.getBytes(StandardCharsets.ISO_8859_1));
            Certificate[] chain =
                    CertificateFactory.getInstance("X.509")
                            .generateCertificates(in)
                            .toArray(Certificate[]::new);
            if (chain.length == 0) {
                throw unusable(certificate, "it has no certificate", null);
            }
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setKeyEntry("queztl", key(file, chain[0]), new char[0], chain);
            return store;
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw unusable(certificate, String.valueOf(e.getMessage()), e);
        }
    }

    private static PrivateKey key(Path file, Certificate certificate)
            throws IOException, GeneralSecurityException {
        Matcher key = KEY.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
        if (!key.find()) {
            throw unusable(file, "it has no private key, or only an encrypted one", null);
        }
        byte[] bytes = Base64.getMimeDecoder().decode(key.group(2));
        if (!key.group(1).isEmpty()) {
            bytes = Certificates.inPkcs8(bytes, certificate.getPublicKey());
        }
        return KeyFactory.getInstance(certificate.getPublicKey().getAlgorithm())
                .generatePrivate(new PKCS8EncodedKeySpec(bytes));
    }

    private static CommandException unusable(Path file, String why, @Nullable Exception cause) {
        String message = "cannot use %s for TLS: %s.".formatted(file, why);
        return cause == null
                ? new CommandException(ErrorCode.INVALID_ARGUMENT, message)
                : new CommandException(ErrorCode.INVALID_ARGUMENT, message, cause);
    }
}
