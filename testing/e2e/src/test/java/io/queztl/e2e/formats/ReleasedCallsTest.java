package io.queztl.e2e.formats;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replays the release's calls of every method. The recorded client calls today's server, which
 * passes the call through today's client to the recorded server. So each frame is decoded and
 * encoded again, and must arrive with all that it had.
 */
@Timeout(300)
class ReleasedCallsTest {
    private static final Home HOME = new Home(Map.of("HOME", "/home/user"));
    private static final int CALL = 64, ERROR = 67, PING = 72, ALIVE = 73;

    @TempDir Path folder = Path.of("");

    private record Frame(int kind, String data) {
        /** Parses a direction, a header in hexadecimal, and after a space the data. */
        static Frame parse(String line) {
            ByteBuffer header = ByteBuffer.wrap(HexFormat.of().parseHex(line, 1, 11));
            return new Frame(header.get(), line.substring(line.length() - header.getInt()));
        }

        void send(SocketChannel to) throws IOException {
            ByteBuffer bytes = ByteBuffer.allocate(5 + data.length());
            to.write(
                    bytes.put((byte) kind)
                            .putInt(data.length())
                            .put(data.getBytes(US_ASCII))
                            .flip());
        }
    }

    @Test
    void everyCallOfTheRelease_passesThroughWhole() throws IOException {
        String[] calls = Files.readString(Release.PREVIOUS.file("calls.txt")).split("\n(?=#)", -1);
        assertThat(calls).hasSizeGreaterThan(WireNames.SERVED.size());
        for (String call : calls) {
            List<String> lines = call.lines().toList();
            if (lines.getFirst().equals("# " + WireNames.RETIRED)) {
                continue;
            }
            try (Chain chain = new Chain()) {
                for (String line : lines.subList(1, lines.size())) {
                    chain.pass(line);
                }
            } catch (Exception | AssertionError e) {
                throw new AssertionError(lines.getFirst() + ": " + e.getMessage(), e);
            }
        }
    }

    @Test
    void callOfANewerVersion_isRefused() throws Exception {
        try (Chain chain = new Chain()) {
            String call = "{\"value\":{\"version\":2,\"service\":\"Node\",\"method\":\"list\"}}";
            new Frame(CALL, call).send(chain.releasedClient);
            Frame reply = chain.arrivals.take();
            assertThat(reply.kind).isEqualTo(ERROR);
            assertThat(reply.data)
                    .contains("has version 2, and this Queztl reads version 1")
                    .contains("\"status\":" + ErrorCode.UNAVAILABLE.exitStatus());
        }
    }

    /** Today's server and client, between the two sockets at which the test plays the release. */
    private final class Chain implements AutoCloseable {
        final SocketChannel releasedClient;
        private final SocketChannel releasedServer;

        /** Of both sockets, so that a refused call does not leave the test waiting. */
        final BlockingQueue<Frame> arrivals = new LinkedBlockingQueue<>();

        private final RpcServer server = new RpcServer(HOME);
        private final RpcClient client;

        Chain() throws IOException {
            UnixDomainSocketAddress address = UnixDomainSocketAddress.of(folder.resolve("socket"));
            try (ServerSocketChannel listener =
                    ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(address)) {
                releasedClient = SocketChannel.open(address);
                RpcConnection inward = RpcConnection.over(listener.accept());
                releasedServer = SocketChannel.open(address);
                RpcConnection onward = RpcConnection.over(listener.accept());
                client = new RpcClient(HOME, "the release", _ -> onward);
                WireNames.services().forEach(this::forward);
                Thread.ofPlatform().daemon().start(() -> serve(inward, onward));
                Thread.startVirtualThread(() -> receive(releasedClient));
                Thread.startVirtualThread(() -> receive(releasedServer));
            } finally {
                Files.delete(address.getPath());
            }
        }

        private <T> void forward(Class<T> service) {
            server.add(service, client.proxy(service, Duration.ofMinutes(1)));
        }

        private void serve(RpcConnection inward, RpcConnection onward) {
            try (onward) {
                server.serve(inward, () -> true);
            }
        }

        private void receive(SocketChannel from) {
            DataInputStream in = new DataInputStream(Channels.newInputStream(from));
            try {
                while (true) {
                    int kind = in.readByte();
                    Frame frame =
                            new Frame(kind, new String(in.readNBytes(in.readInt()), US_ASCII));
                    if (kind == PING) {
                        frame.send(from);
                    } else if (kind != ALIVE) {
                        arrivals.add(frame);
                    }
                }
            } catch (IOException e) {
                // The call is over.
            }
        }

        void pass(String line) throws Exception {
            Frame sent = Frame.parse(line);
            sent.send(line.startsWith(">") ? releasedClient : releasedServer);
            Frame arrived = arrivals.take();
            assertThat(arrived.kind).as(arrived.data).isEqualTo(sent.kind);
            if (sent.kind >= CALL && !sent.data.isEmpty()) {
                Release.assertKeeps(arrived.data, sent.data);
            } else {
                assertThat(arrived.data).isEqualTo(sent.data);
            }
        }

        @Override
        public void close() throws IOException {
            client.close();
            releasedClient.close();
            releasedServer.close();
        }
    }
}
