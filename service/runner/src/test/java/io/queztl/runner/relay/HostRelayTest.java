package io.queztl.runner.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.RelaySettings;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The test plays the guest's relay, against sockets of its own. */
@Timeout(60)
class HostRelayTest {
    private static final int FIRST = RelayFrame.OWN | 1;
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    @TempDir Path folder = Path.of("");
    private final BlockingQueue<RelayFrame> toGuest = new LinkedBlockingQueue<>();
    private final List<String> problems = new CopyOnWriteArrayList<>();

    private void receive(RelayFrame frame) {
        byte[] bytes = frame.encoded();
        try {
            toGuest.add(
                    Objects.requireNonNull(
                            RelayFrame.take(RelayFrame.buffer(bytes.length).put(0, bytes))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ServerSocketChannel server(String name) throws IOException {
        return ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                .bind(UnixDomainSocketAddress.of(folder.resolve(name)));
    }

    private HostRelay relay(String socket) throws IOException {
        return new HostRelay(
                this::receive,
                new BoundSockets(
                        List.of(new RelaySettings.Socket(folder.resolve(socket), "/s")),
                        problems::add));
    }

    private static byte[] data(int connection, byte[] bytes, int start, int length) {
        return new RelayFrame(connection, RelayFrame.DATA, ByteBuffer.wrap(bytes, start, length))
                .encoded();
    }

    @Test
    void echo_returnsEveryByteWithinTheWindows_andPassesTheEnd() throws Exception {
        long seed = Long.getLong("queztl.test.seed", 1);
        Random random = new Random(seed);
        byte[] sent = new byte[1 << 20];
        random.nextBytes(sent);
        try (ServerSocketChannel server = server("s");
                HostRelay relay = relay("s")) {
            relay.write(RelayFrame.of(FIRST, RelayFrame.OPEN, 0).encoded());
            SocketChannel client = server.accept();
            Thread.ofVirtual()
                    .start(() -> {
                        try (client) {
                            Channels.newInputStream(client)
                                    .transferTo(Channels.newOutputStream(client));
                        } catch (IOException e) {
                            problems.add(e.toString());
                        }
                    });
            ByteArrayOutputStream echoed = new ByteArrayOutputStream();
            int done = 0;
            int room = RelayFrame.WINDOW;
            int unconfirmed = 0;
            for (int kind = 0; kind != RelayFrame.END; ) {
                while (room > 0 && done < sent.length) {
                    int n =
                            Math.min(
                                    Math.min(room, sent.length - done),
                                    1 + random.nextInt(RelayFrame.MAX_DATA));
                    byte[] frame = data(FIRST, sent, done, n);
                    int cut = random.nextInt(frame.length);
                    relay.write(frame, 0, cut);
                    relay.write(frame, cut, frame.length - cut);
                    room -= n;
                    done += n;
                    if (done == sent.length) {
                        relay.write(RelayFrame.of(FIRST, RelayFrame.END).encoded());
                    }
                }
                RelayFrame frame = toGuest.take();
                kind = frame.kind();
                if (kind == RelayFrame.MORE) {
                    room += frame.number();
                } else if (kind == RelayFrame.DATA) {
                    echoed.writeBytes(frame.data().array());
                    unconfirmed += frame.data().remaining();
                    assertThat(unconfirmed)
                            .as("seed %d", seed)
                            .isLessThanOrEqualTo(RelayFrame.WINDOW);
                    if (unconfirmed >= RelayFrame.WINDOW / 2) {
                        relay.write(RelayFrame.of(FIRST, RelayFrame.MORE, unconfirmed).encoded());
                        unconfirmed = 0;
                    }
                }
            }
            assertThat(echoed.toByteArray()).as("seed %d", seed).isEqualTo(sent);
            assertThat(toGuest.take()).isEqualTo(RelayFrame.of(1, RelayFrame.CLOSE));
            assertThat(problems).isEmpty();
        }
    }

    @Test
    void manyPeersThatReadAfterTheGuestsEnd_getAllData() throws Exception {
        byte[] block = new byte[RelayFrame.MAX_DATA];
        int blocks = 40;
        List<SocketChannel> peers = new ArrayList<>();
        try (ServerSocketChannel server = server("s");
                HostRelay relay = relay("s")) {
            for (int i = 0; i < 600; i++) {
                relay.write(RelayFrame.of(FIRST + i, RelayFrame.OPEN, 0).encoded());
                peers.add(server.accept());
            }
            relay.write(RelayFrame.of(FIRST, RelayFrame.LAST).encoded());
            for (int i = 0, room = RelayFrame.WINDOW; i < blocks; i++, room -= block.length) {
                while (room < block.length) {
                    room += toGuest.take().number();
                }
                relay.write(data(FIRST, block, 0, block.length));
            }
            for (int i = 0; i < peers.size(); i++) {
                relay.write(data(FIRST + i, block, 0, 1));
                relay.write(RelayFrame.of(FIRST + i, RelayFrame.END).encoded());
            }
        }
        for (int i = 0; i < peers.size(); i++) {
            try (SocketChannel peer = peers.get(i)) {
                assertThat(Channels.newInputStream(peer).readAllBytes())
                        .hasSize(i == 0 ? blocks * block.length + 1 : 1);
            }
        }
    }

    @Test
    void socketThatIsNotBound_orIsReplacedByALink_isNotConnected() throws Exception {
        try (ServerSocketChannel other = server("other");
                HostRelay relay = relay("s")) {
            Files.createSymbolicLink(folder.resolve("s"), folder.resolve("other"));
            for (int index : new int[] {0, 1, -1}) {
                relay.write(RelayFrame.of(FIRST + 2 + index, RelayFrame.OPEN, index).encoded());
                assertThat(toGuest.take().kind()).isEqualTo(RelayFrame.CLOSE);
            }
            other.configureBlocking(false);
            assertThat(other.accept()).isNull();
            assertThat(problems)
                    .singleElement()
                    .asString()
                    .contains("a symbolic link has replaced it");
        }
    }

    @Test
    void guestThatBreaksTheProtocol_failsTheWrite() throws Exception {
        byte[] open = RelayFrame.of(FIRST, RelayFrame.OPEN, 0).encoded();
        byte[] most = data(FIRST, new byte[RelayFrame.MAX_DATA], 0, RelayFrame.MAX_DATA);
        Map<String, List<byte[]>> cases =
                Map.of(
                        "window", List.of(open, most, most, most),
                        "not free", List.of(open, open),
                        "unknown kind", List.of(open, RelayFrame.of(FIRST, 99).encoded()),
                        "no number", List.of(RelayFrame.of(FIRST, RelayFrame.OPEN).encoded()),
                        "too long", List.of(new byte[] {0, 0, 0, 0, -1, -1, -1, RelayFrame.DATA}));
        for (String reason : cases.keySet()) {
            List<byte[]> frames = Objects.requireNonNull(cases.get(reason));
            CompletableFuture<SocketChannel> late = new CompletableFuture<>();
            try (ServerSocketChannel server = server(reason);
                    HostRelay relay = new HostRelay(_ -> {}, _ -> late.join())) {
                assertThatThrownBy(
                                () -> {
                                    for (byte[] frame : frames) {
                                        relay.write(frame);
                                    }
                                })
                        .hasMessageContaining(reason);
                late.complete(SocketChannel.open(server.getLocalAddress()));
            }
        }
    }

    /** Writes a table as a little-endian kernel does. */
    private void table(String name, String... rows) throws IOException {
        StringBuilder text = new StringBuilder("  sl  local_address rem_address   st\n");
        for (String row : rows) {
            text.append("   0: ")
                    .append(row.replace(" ", " 00000000:0000 "))
                    .append(" 00000000:00000000 00:00000000 00000000  1000\n");
        }
        Files.writeString(folder.resolve(name), text);
    }

    @Test
    void listeningPorts_areThoseThatAnswerOnLoopback() throws Exception {
        table(
                "tcp",
                "00000000:0050 0A",
                "0100007F:0051 0A",
                "3500007F:0035 0A",
                "0100000A:0052 0A",
                "0100007F:0053 01");
        table(
                "tcp6",
                "0".repeat(32) + ":0050 0A",
                "0".repeat(24) + "01000000:0054 0A",
                "0".repeat(16) + "FFFF00000100007F:0055 0A");
        assertThat(ListeningPorts.read(folder))
                .isEqualTo(
                        Map.of(
                                80,
                                LOOPBACK,
                                81,
                                LOOPBACK,
                                84,
                                InetAddress.ofLiteral("::1"),
                                85,
                                LOOPBACK));
    }

    @Test
    void portOfTheGuest_isOpenedOnceItIsFree_andIsNotReportedBack() throws Exception {
        try (HostPorts ports = new HostPorts(this::receive, folder, problems::add)) {
            int port;
            try (ServerSocket taken = new ServerSocket(0, 1, LOOPBACK)) {
                port = taken.getLocalPort();
                ports.relay().write(RelayFrame.of(0, RelayFrame.PORTS, port).encoded());
                assertThat(problems)
                        .singleElement()
                        .asString()
                        .contains("cannot listen on port " + port);
            }
            ports.scan();
            assertThat(toGuest.take())
                    .isEqualTo(RelayFrame.of(RelayFrame.VERSION, RelayFrame.PORTS));
            table("tcp", "0100007F:%04X 0A".formatted(port));
            ports.scan();
            try (Socket client = new Socket(LOOPBACK, port)) {
                assertThat(toGuest.take()).isEqualTo(RelayFrame.of(FIRST, RelayFrame.OPEN, port));
                ports.relay().write(data(1, new byte[] {7}, 0, 1));
                ports.relay().write(RelayFrame.of(1, RelayFrame.END).encoded());
                ports.relay().write(RelayFrame.of(1, RelayFrame.CLOSE).encoded());
                assertThat(client.getInputStream().readAllBytes()).containsExactly(7);
            }
            assertThatThrownBy(() -> ports.connect(port))
                    .hasMessageContaining("no program of the host");
        }
    }
}
