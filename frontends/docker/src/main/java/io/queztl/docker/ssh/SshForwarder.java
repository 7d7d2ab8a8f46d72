package io.queztl.docker.ssh;

import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.sshd.common.NamedFactory;
import org.apache.sshd.common.cipher.BuiltinCiphers;
import org.apache.sshd.common.kex.BuiltinDHFactories;
import org.apache.sshd.common.keyprovider.KeyPairProvider;
import org.apache.sshd.common.mac.BuiltinMacs;
import org.apache.sshd.common.session.Session;
import org.apache.sshd.common.session.SessionListener;
import org.apache.sshd.common.signature.BuiltinSignatures;
import org.apache.sshd.core.CoreModuleProperties;
import org.apache.sshd.server.ServerBuilder;
import org.apache.sshd.server.SshServer;
import org.apache.sshd.server.auth.password.UserAuthPasswordFactory;
import org.apache.sshd.server.forward.DirectTcpipFactory;
import org.apache.sshd.server.forward.RejectAllForwardingFilter;

/**
 * An SSH server on the loopback address for the {@code ssh -R} of one test run. It closes when its
 * last client leaves, or when none has logged in within ten minutes.
 */
public final class SshForwarder implements Closeable {
    private static final Duration LOGIN_TIME = Duration.ofSeconds(30);
    private static final Duration UNUSED_TIME = Duration.ofMinutes(10);
    private static final int MAX_SESSIONS = 64;
    private static final long WINDOW_BYTES = 256 << 10;
    private static final int KEY_BITS = 2048;
    private static final int SECRET_LENGTH = 16;

    /** A strong reference: a logger that is garbage-collected loses its level. */
    private static final Logger SSHD = Logger.getLogger("org.apache.sshd");

    static {
        SSHD.setLevel(Level.SEVERE); // it warns of every client that just disconnects
    }

    private final SshServer server;
    private final RemotePorts ports;
    private final byte[] password;
    private final Set<Session> clients = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean closed = new AtomicBoolean();

    private SshForwarder(String password, Consumer<Map<Integer, Integer>> listener) {
        this.password = password.getBytes(StandardCharsets.UTF_8);
        ports = new RemotePorts(listener);
        server = SshServer.setUpDefaultServer();
    }

    /**
     * Listens on a free port.
     *
     * @param listener receives the client's ports after each change, each with the port of
     *     127.0.0.1 that is forwarded to it
     */
    public static SshForwarder start(String password, Consumer<Map<Integer, Integer>> listener)
            throws IOException {
        SshForwarder forwarder = new SshForwarder(password, listener);
        forwarder.chooseAlgorithms();
        forwarder.listen();
        Thread.ofVirtual().name("queztl-ssh-unused").start(forwarder::closeIfUnused);
        return forwarder;
    }

    /** The last of each kind is for Testcontainers for Java, whose client has only SHA-1. */
    @SuppressWarnings("deprecation")
    private void chooseAlgorithms() {
        server.setKeyExchangeFactories(
                NamedFactory.setUpTransformedFactories(
                        true,
                        List.of(
                                BuiltinDHFactories.curve25519,
                                BuiltinDHFactories.ecdhp256,
                                BuiltinDHFactories.dhg14_256,
                                BuiltinDHFactories.dhg14),
                        ServerBuilder.DH2KEX));
        server.setSignatureFactories(
                List.of(
                        BuiltinSignatures.rsaSHA512,
                        BuiltinSignatures.rsaSHA256,
                        BuiltinSignatures.rsa));
        server.setCipherFactories(List.of(BuiltinCiphers.aes256ctr, BuiltinCiphers.aes128ctr));
        server.setMacFactories(List.of(BuiltinMacs.hmacsha256, BuiltinMacs.hmacsha1));
    }

    private void listen() throws IOException {
        server.setHost(InetAddress.getLoopbackAddress().getHostAddress());
        server.setKeyPairProvider(KeyPairProvider.wrap(hostKey()));
        server.setUserAuthFactories(List.of(UserAuthPasswordFactory.INSTANCE));
        server.setPasswordAuthenticator((user, given, session) -> logIn(given, session));
        // SSHD needs one kind of channel that clients may ask for; the filter refuses them all.
        server.setChannelFactories(List.of(DirectTcpipFactory.INSTANCE));
        server.setForwardingFilter(RejectAllForwardingFilter.INSTANCE);
        server.setGlobalRequestHandlers(List.of(ports));
        server.addSessionListener(new Sessions());
        CoreModuleProperties.AUTH_TIMEOUT.set(server, LOGIN_TIME);
        CoreModuleProperties.IDLE_TIMEOUT.set(server, Duration.ZERO);
        CoreModuleProperties.NIO2_READ_TIMEOUT.set(server, Duration.ZERO);
        CoreModuleProperties.NIO_WORKERS.set(server, 2);
        CoreModuleProperties.TCP_NODELAY.set(server, true);
        CoreModuleProperties.WINDOW_SIZE.set(server, WINDOW_BYTES);
        server.start();
    }

    private static KeyPair hostKey() throws IOException {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(KEY_BITS);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IOException("this Java cannot make an RSA key", e);
        }
    }

    /**
     * Some clients have a well-known password, so no other user of this host may follow them. The
     * one for Go has a random password, and connects once for each port.
     */
    private synchronized boolean logIn(String given, Session session) {
        return MessageDigest.isEqual(given.getBytes(StandardCharsets.UTF_8), password)
                && (clients.isEmpty() || password.length >= SECRET_LENGTH)
                && clients.add(session);
    }

    private void closeIfUnused() {
        try {
            Thread.sleep(UNUSED_TIME);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (clients.isEmpty()) {
            close();
        }
    }

    /** Bounds the connections that have not logged in, and notices when the client leaves. */
    private final class Sessions implements SessionListener {
        @Override
        public void sessionCreated(Session created) {
            List<? extends Session> all = server.getActiveSessions();
            if (all.size() - clients.size() > MAX_SESSIONS) {
                all.stream()
                        .filter(each -> !clients.contains(each))
                        .min(Comparator.comparingLong(each -> each.getIoSession().getId()))
                        .ifPresent(oldest -> oldest.close(true));
            }
        }

        @Override
        public void sessionClosed(Session session) {
            if (clients.contains(session)
                    && clients.stream().allMatch(each -> each.equals(session) || !each.isOpen())) {
                // Not on this thread, which belongs to the server that is stopped.
                Thread.ofVirtual().name("queztl-ssh-end").start(SshForwarder.this::close);
            }
        }
    }

    /** The port that it listens on; 0 once it is closed. */
    public int port() {
        return closed.get() ? 0 : server.getPort();
    }

    @Override
    public void close() {
        if (closed.getAndSet(true)) {
            return;
        }
        try {
            server.stop(true);
        } catch (IOException e) {
            Log.debug(SshForwarder.class, "an SSH server", e);
        }
        ports.close();
    }
}
