package io.queztl.guests.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class DirectRelayTest {
    @Test
    void plainRequest_reachesTheAddress_withoutTheRelaysLogin() throws IOException {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket server = new ServerSocket(0, 1, loopback);
                ProxyRelay relay =
                        new ProxyRelay(new InetSocketAddress(loopback, server.getLocalPort()));
                Socket client = new Socket(loopback, relay.address().getPort())) {
            String request =
                    "GET http://registry.test:5000/v2/?a=$1 HTTP/1.1\r\nHost: registry.test:5000\r\nProxy-Authorization: %s\r\n\r\n";
            client.getOutputStream()
                    .write(request.formatted(relay.login()).getBytes(StandardCharsets.US_ASCII));
            client.shutdownOutput();

            try (Socket accepted = server.accept()) {
                assertThat(accepted.getInputStream())
                        .hasContent(
                                "GET /v2/?a=$1 HTTP/1.1\r\nConnection: close\r\nHost: registry.test:5000\r\n\r\n");
            }
        }
    }
}
