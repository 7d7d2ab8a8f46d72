package io.queztl.base.tls;

import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Predicate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;

/** Trusts a peer by its certificates alone. Host names play no part. */
final class PinningTrustManager extends X509ExtendedTrustManager {
    private final Pin pin;

    /** Refuses the certificates of a peer that is not trusted. */
    @FunctionalInterface
    interface Pin {
        void check(X509Certificate[] chain) throws CertificateException;
    }

    PinningTrustManager(Pin pin) {
        this.pin = pin;
    }

    /** Accepts a current certificate that a trusted {@link Identity} has signed. */
    PinningTrustManager(Predicate<String> trusted, InstantSource clock) {
        this(chain -> check(chain, trusted, clock));
    }

    private static void check(
            X509Certificate[] chain, Predicate<String> trusted, InstantSource clock)
            throws CertificateException {
        if (chain.length != 2 || !trusted.test(Identity.fingerprint(chain[1].getPublicKey()))) {
            throw new CertificateException("the peer's certificate is not trusted");
        }
        try {
            chain[0].verify(chain[1].getPublicKey());
        } catch (GeneralSecurityException e) {
            throw new CertificateException("the peer's certificate has an invalid signature", e);
        }
        Instant now = clock.instant();
        if (now.isBefore(chain[0].getNotBefore().toInstant())
                || now.isAfter(chain[0].getNotAfter().toInstant())) {
            throw new CertificateException(
                    "the peer's certificate is not valid now; check the clocks of both hosts");
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        pin.check(chain);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return new X509Certificate[0];
    }
}
