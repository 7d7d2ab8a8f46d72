package io.queztl.node.serve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.limits.Ports;
import io.queztl.node.serve.PeerService.Standing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PeerPortTest {
    private static final Home HOME = new Home(Map.of());
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final String SECRET = "the secret of this test's cluster";

    /** Nodes use fixed ports, so each test has its own addresses, named after a reserved port. */
    private final String subnet = subnet(Ports.reserve());

    private final NodeAddress address = NodeAddress.parse(subnet + 1);
    private final Standing standing = new Standing("id", true, address);
    private final AtomicInteger calls = new AtomicInteger();
    private final PeerService service =
            new PeerService() {
                @Override
                public Standing standing() {
                    calls.incrementAndGet();
                    return standing;
                }

                @Override
                public Secret invite(String name, NodeAddress node) {
                    calls.incrementAndGet();
                    return Secret.of("token of " + name);
                }
            };

    private static PeerPort port(String secret) {
        return new PeerPort(HOME, new SharedSecret(secret.getBytes(StandardCharsets.UTF_8)));
    }

    private static InetSocketAddress socket(NodeAddress node) {
        return new InetSocketAddress(node.host(), node.lastMigrationPort());
    }

    @Test
    void onlyTheSameSecret_isServed() throws Exception {
        try (SmallServer _ = port(SECRET).listen(address, service)) {
            PeerPort other = port("the secret of another cluster");
            assertThat(other.ask(List.of(address)))
                    .containsExactly(new Formation.Silent(address, "it has another secret"));
            assertThatThrownBy(() -> other.at(address).invite("b", address))
                    .hasMessageContaining("another secret");
            assertThat(calls).hasValue(0);

            PeerPort same = port(SECRET + "\n");
            assertThat(same.ask(List.of(address)))
                    .containsExactly(new Formation.Reply(address, standing));
            assertThat(same.at(address).invite("b", address)).isEqualTo(Secret.of("token of b"));
        }
    }

    @Test
    void serverWithoutTheSecret_cannotEchoOrPassOnAProof() throws Exception {
        MutualTls tls = new MutualTls(Identity.generate(), _ -> true);
        NodeAddress middle = NodeAddress.parse(subnet + 2);
        CompletableFuture<Integer> reply = new CompletableFuture<>();
        SmallServer.Handler relay =
                socket -> {
                    TlsConnection client = tls.accept(socket, LIMIT);
                    byte[] proof = client.in().readNBytes(32);
                    try (TlsConnection server = tls.connect(socket(address), LIMIT)) {
                        server.out().write(proof);
                        reply.complete(server.in().read());
                    }
                    client.out().write(proof);
                };
        try (SmallServer _ = port(SECRET).listen(address, service);
                SmallServer _ = new SmallServer(socket(middle), "relay", relay)) {
            assertThat(port(SECRET).ask(List.of(middle)))
                    .containsExactly(new Formation.Silent(middle, "it has another secret"));
            assertThat(reply).isCompletedWithValue(-1);
        }
    }

    @Test
    void shortSecret_isRefused() {
        assertThatThrownBy(() -> port("password" + " ".repeat(30)))
                .hasMessageContaining("fewer than 24 characters");
    }

    @Test
    void probes_answerInSpiteOfIdleConnections() throws Exception {
        List<Socket> idle = new ArrayList<>();
        try (SmallServer _ =
                new SmallServer(socket(address), "probes", new Probes(() -> true, () -> false))) {
            for (int i = 0; i < 140; i++) {
                idle.add(new Socket(address.host(), address.lastMigrationPort()));
            }
            assertThat(request("GET /livez HTTP/1.1\r\nHost: a")).startsWith("HTTP/1.1 200 ");
            assertThat(request("GET /readyz?verbose HTTP/1.0")).startsWith("HTTP/1.1 503 ");
            assertThat(request("DELETE /livez HTTP/1.1")).startsWith("HTTP/1.1 404 ");
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    private String request(String header) throws IOException {
        try (Socket socket = new Socket(address.host(), address.lastMigrationPort())) {
            socket.getOutputStream().write((header + "\r\n\r\n").getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static String subnet(int port) {
        return "127.%d.%d.".formatted(port >> 8, port & 0xff);
    }
}
