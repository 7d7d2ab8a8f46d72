package io.queztl.base.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.Secret;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class MutualTlsTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final Identity server = Identity.generate();
    private final Identity client = Identity.generate();

    /**
     * Returns the fingerprint that the server sees, after a byte has crossed in both directions.
     */
    private static String exchange(MutualTls serving, MutualTls connecting) throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            FutureTask<String> served =
                    new FutureTask<>(() -> {
                        try (TlsConnection connection =
                                serving.accept(listener.accept(), TIMEOUT)) {
                            connection.out().write(connection.in().read() + 1);
                            return connection.peer();
                        }
                    });
            Thread.ofPlatform().daemon().start(served);
            try (TlsConnection connection =
                    connecting.connect(
                            (InetSocketAddress) listener.getLocalSocketAddress(), TIMEOUT)) {
                connection.out().write(1);
                if (connection.in().read() != 2) {
                    throw new EOFException();
                }
            }
            return served.get();
        }
    }

    @Test
    void trustedKeys_connect() throws Exception {
        Identity stored = Identity.decode(client.encode());
        assertThat(
                        exchange(
                                new MutualTls(server, client.fingerprint()::equals),
                                new MutualTls(stored, server.fingerprint()::equals)))
                .isEqualTo(client.fingerprint());
    }

    @Test
    void strangerOnEitherSide_isRefused() {
        MutualTls stranger = new MutualTls(Identity.generate(), _ -> true);
        assertThatThrownBy(() -> exchange(MutualTls.shared(server), stranger))
                .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> exchange(stranger, MutualTls.shared(client)))
                .hasMessageContaining("not trusted");
    }

    @Test
    void trustedIssuerInTheChainOfAnotherKey_isRefused() {
        Instant now = Instant.now();
        X509Certificate[] chain = {
            client.credentials(now).chain().getFirst(), server.credentials(now).chain().getLast()
        };
        assertThatThrownBy(() ->
                        MutualTls.shared(server).trustManager().checkClientTrusted(chain, "EC"))
                .hasMessageContaining("invalid signature");
    }

    @Test
    void afterTheLifetime_oldCertificateIsRefusedAndNewOneAccepted() throws Exception {
        X509Certificate[] old =
                server.credentials(Instant.now()).chain().toArray(X509Certificate[]::new);
        InstantSource later =
                InstantSource.offset(InstantSource.system(), Identity.LIFETIME.multipliedBy(2));
        MutualTls tls = new MutualTls(server, server.fingerprint()::equals, later);
        assertThatThrownBy(() -> tls.trustManager().checkServerTrusted(old, "EC"))
                .hasMessageContaining("check the clocks");
        assertThat(exchange(tls, tls)).isEqualTo(server.fingerprint());
        assertThat(server.credentials(later.instant()).chain().getFirst().getPublicKey())
                .isNotEqualTo(old[0].getPublicKey());
    }

    @Test
    void silentClient_isDisconnected() throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                Socket silent = new Socket(listener.getInetAddress(), listener.getLocalPort())) {
            assertThatThrownBy(() ->
                            MutualTls.shared(server)
                                    .accept(listener.accept(), Duration.ofMillis(50)))
                    .isInstanceOf(IOException.class);
            assertThat(silent.getInputStream().readAllBytes()).hasSizeLessThan(16);
        }
    }

    @Test
    void damagedKey_isRefused() {
        for (String text : List.of("", "a.b", "AAAA.AAAA", client.encode().reveal().substring(4))) {
            assertThatThrownBy(() -> Identity.decode(Secret.of(text)))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
