package io.queztl.runner.anchor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.queztl.base.tls.Identity;
import io.queztl.devices.net.migration.RelayTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class TlsRelayTest {
    private final TlsRelay relay = new TlsRelay();
    private final String key = Identity.generate().encode().reveal();

    /** Returns the byte that an anchor with {@link #key} sends to this client. */
    private int readAs(String clientKey) throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Thread.startVirtualThread(
                    new FutureTask<>(() -> {
                        try (Socket socket = server.accept()) {
                            RelayTransport.Streams streams = relay.accept(socket, key);
                            streams.out().write(42);
                            return streams.in().read();
                        }
                    }));
            RelayTransport.Streams streams =
                    relay.connect((InetSocketAddress) server.getLocalSocketAddress(), clientKey);
            try (Socket _ = streams.socket()) {
                return streams.in().read();
            }
        }
    }

    @Test
    void anchorsKey_connects() throws IOException {
        assertThat(readAs(key)).isEqualTo(42);
    }

    @Test
    void anotherKey_isRefused() {
        assertThatIOException().isThrownBy(() -> readAs(Identity.generate().encode().reveal()));
    }

    @Test
    void damagedKey_isRefused() {
        assertThatIOException().isThrownBy(() -> readAs("a.b")).withMessageContaining("invalid");
    }
}
