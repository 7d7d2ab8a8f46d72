package io.queztl.base.tls;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.cert.Certificate;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;

/**
 * TLS 1.3 in which both sides present an {@link Identity}, and trust the other by its fingerprint.
 * Thread-safe.
 */
public final class MutualTls {
    private static final String PROTOCOL = "TLSv1.3";

    /** AES-128 is the fastest of the suites, and migrations are bound by the CPU. */
    private static final String SUITE = "TLS_AES_128_GCM_SHA256";

    private static final int WARM_UP_STEPS = 100;
    private static final AtomicBoolean WARM = new AtomicBoolean();

    private final Predicate<String> trusted;
    private final X509ExtendedKeyManager keys;
    private final X509ExtendedTrustManager trust;
    private final SSLContext context;

    /**
     * Creates a configuration.
     *
     * @param trusted tests the peer's fingerprint at each handshake; its answers may change
     */
    public MutualTls(Identity own, Predicate<String> trusted) {
        this(own, trusted, InstantSource.system());
    }

    MutualTls(Identity own, Predicate<String> trusted, InstantSource clock) {
        this.trusted = trusted;
        keys = new RenewingKeyManager(own, clock);
        trust = new PinningTrustManager(trusted, clock);
        try {
            context = SSLContext.getInstance(PROTOCOL);
            context.init(new KeyManager[] {keys}, new TrustManager[] {trust}, null);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Returns the configuration for two processes that both hold {@code key}, and trust no other.
     */
    public static MutualTls shared(Identity key) {
        return new MutualTls(key, key.fingerprint()::equals);
    }

    /**
     * Performs a handshake in memory and sends some records, once in a JVM. The first handshake
     * takes about a second.
     */
    public static void warmUp() {
        if (!WARM.compareAndSet(false, true)) {
            return;
        }
        SSLContext context = shared(Identity.generate()).context;
        SSLEngine[] ends = {context.createSSLEngine(), context.createSSLEngine()};
        ByteBuffer[] wires = {ByteBuffer.allocate(1 << 16), ByteBuffer.allocate(1 << 16)};
        ByteBuffer plain = ByteBuffer.allocate(1 << 15);
        for (int i = 0; i < ends.length; i++) {
            ends[i].setUseClientMode(i == 0);
            ends[i].setEnabledProtocols(new String[] {PROTOCOL});
            ends[i].setEnabledCipherSuites(new String[] {SUITE});
            ends[i].setNeedClientAuth(true);
        }
        try {
            for (int step = 0; step < WARM_UP_STEPS; step++) {
                SSLEngine end = ends[step % 2];
                end.wrap(plain.clear().limit(step % 8 < 2 ? 1 << 14 : 100), wires[step % 2]);
                ByteBuffer received = wires[1 - step % 2].flip();
                end.unwrap(received, plain.clear());
                received.compact();
                for (Runnable task; (task = end.getDelegatedTask()) != null; ) {
                    task.run();
                }
            }
        } catch (SSLException e) {
            throw new IllegalStateException("TLS does not work in this JVM", e);
        }
    }

    /** Returns the key manager, for libraries that make their own connections. */
    public X509ExtendedKeyManager keyManager() {
        return keys;
    }

    /** Returns the trust manager, for libraries that make their own connections. */
    public X509ExtendedTrustManager trustManager() {
        return trust;
    }

    /**
     * Connects to a server. In TLS 1.3, a client learns that the server has rejected it only at its
     * first read.
     *
     * @param timeout for the TCP connection, and again for the handshake
     */
    public TlsConnection connect(InetSocketAddress address, Duration timeout) throws IOException {
        Socket tcp = new Socket(java.net.Proxy.NO_PROXY);
        try {
            tcp.connect(address, Math.toIntExact(timeout.toMillis()));
        } catch (IOException e) {
            tcp.close();
            throw e;
        }
        return handshake(tcp, true, timeout);
    }

    /** Performs the server's handshake on an accepted socket, and closes the socket if it fails. */
    public TlsConnection accept(Socket tcp, Duration timeout) throws IOException {
        return handshake(tcp, false, timeout);
    }

    private TlsConnection handshake(Socket tcp, boolean client, Duration timeout)
            throws IOException {
        // A read timeout would let a peer that sends a byte now and then stay for ever.
        Thread deadline = Thread.startVirtualThread(() -> closeAfter(tcp, timeout));
        try {
            tcp.setTcpNoDelay(true);
            tcp.setKeepAlive(true);
            SSLSocket tls =
                    (SSLSocket)
                            context.getSocketFactory()
                                    .createSocket(
                                            tcp,
                                            tcp.getInetAddress().getHostAddress(),
                                            tcp.getPort(),
                                            true);
            tls.setUseClientMode(client);
            tls.setEnabledProtocols(new String[] {PROTOCOL});
            tls.setEnabledCipherSuites(new String[] {SUITE});
            tls.setNeedClientAuth(!client);
            tls.startHandshake();
            // A resumed session has not passed the trust manager.
            Certificate[] chain = tls.getSession().getPeerCertificates();
            String peer = Identity.fingerprint(chain[chain.length - 1].getPublicKey());
            if (!trusted.test(peer)) {
                throw new SSLPeerUnverifiedException("the peer's certificate is not trusted");
            }
            return new TlsConnection(tcp, tls.getInputStream(), tls.getOutputStream(), peer);
        } catch (IOException e) {
            boolean late = tcp.isClosed() && !(e instanceof SSLException);
            tcp.close();
            throw late ? new IOException("the TLS handshake did not complete", e) : e;
        } finally {
            deadline.interrupt();
        }
    }

    private static void closeAfter(Socket tcp, Duration timeout) {
        try {
            Thread.sleep(timeout);
            tcp.close();
        } catch (InterruptedException | IOException e) {
            // The handshake is over.
        }
    }
}
