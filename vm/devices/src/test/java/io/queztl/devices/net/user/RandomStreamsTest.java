package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.net.NetworkBackend;
import io.queztl.linux.InetSocket;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Random traffic between a model of a guest and sockets of the host's Linux, which must see what
 * they would see without the network between them: each confirmed byte arrives, each connection
 * whose receiver reads makes progress, and none ends unless one of its sides has ended it.
 *
 * <p>The network has little memory, so that a few stalled connections use it up. {@code
 * -Dqueztl.rounds=N} sets the number of networks.
 */
class RandomStreamsTest {
    private static final UserNetworkLimits LIMITS =
            new UserNetworkLimits(100, 16, 16, 4, 4, 1 << 20, 256 << 10);
    private static final InetSocketAddress ANY_PORT =
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
    private static final Duration PATIENCE =
            Duration.ofSeconds(Long.getLong("queztl.test.patience", 300));
    private static final int STEPS = 150;
    private static final int MOST_STREAMS = 24;
    private static final int PORT = 80;

    /** More than the host's kernel buffers for a socket. */
    private static final int BULK = 6 << 20;

    @Test
    void randomTraffic_losesNothingAndStallsNobody() throws Exception {
        long seed = Seeds.seed("RandomStreamsTest");
        int rounds = Integer.getInteger("queztl.rounds", Seeds.all() ? 200 : 6);
        for (int i = 0; i < rounds; i++) {
            try (Round round = new Round(seed + i)) {
                round.run();
            } catch (AssertionError e) {
                throw new AssertionError("seed %d: %s".formatted(seed + i, e.getMessage()), e);
            }
        }
    }

    /** A connection: the guest's socket, and the host's with its program. */
    private static final class Stream {
        final StreamBytes out;
        final StreamBytes in;
        final ModelSocket socket;
        final SocketChannel peer;
        int written;
        boolean shut;
        boolean peerReset;
        boolean writeFailed;

        /** One side has ended it abruptly, or the network has closed. */
        boolean cut;

        Stream(StreamBytes out, StreamBytes in, ModelSocket socket, SocketChannel peer) {
            this.out = out;
            this.in = in;
            this.socket = socket;
            this.peer = peer;
        }

        void workPeer(ByteBuffer scratch) {
            if (!peer.isOpen() || peerReset) {
                return;
            }
            try {
                while (!out.stalled && !out.ended) {
                    int n = peer.read(scratch.clear());
                    if (n == 0) {
                        break;
                    } else if (n > 0) {
                        out.arrive(scratch.flip());
                    } else if (cut) {
                        out.ended = true;
                    } else {
                        out.end();
                    }
                }
            } catch (IOException e) {
                peerReset = true;
            }
            try {
                for (int n = 1; n > 0 && written < in.wanted; written += n) {
                    n = peer.write(in.at(written, Math.min(in.wanted - written, StreamBytes.MOST)));
                }
                if (written == in.wanted && in.ends && !shut) {
                    shut = true;
                    peer.shutdownOutput();
                }
            } catch (IOException e) {
                // What has arrived can still be read.
                assertThat(cut).as("a write may fail: %s", this).isTrue();
                in.wanted = written;
                writeFailed = true;
            }
        }

        @Override
        public String toString() {
            return out + ", " + in;
        }
    }

    /** One network, from its start to its end. */
    private static final class Round implements AutoCloseable {
        private final Random random;
        private final TestGuest guest;
        private final ByteBuffer frame;
        private final ByteBuffer scratch = ByteBuffer.allocateDirect(StreamBytes.MOST);
        private final ServerSocketChannel server = ServerSocketChannel.open();
        private final List<Stream> streams = new ArrayList<>();
        private final Map<Integer, ModelSocket> sockets = new HashMap<>();
        private final Queue<ByteBuffer> requests = new ArrayDeque<>();
        private final Queue<ByteBuffer> datagrams = new ArrayDeque<>();
        private int nextPort = 20_000;
        private boolean closed;

        Round(long seed) throws IOException {
            random = new Random(seed * 0x9e37_79b9_7f4a_7c15L);
            guest = TestGuest.of(TestGuest.options("user,host-access", "0:80", "0:80/udp"), LIMITS);
            guest.offloads(NetworkBackend.Offloads.ALL);
            guest.ping(TestGuest.ADDRESS, TestGuest.GATEWAY, 8, 1500);
            frame = guest.ip(TestGuest.ADDRESS, TestGuest.GATEWAY, 6, 65_500);
            server.bind(ANY_PORT);
        }

        void run() throws IOException {
            for (int steps = 1 + random.nextInt(STEPS); steps > 0; steps--) {
                step();
                pump();
            }
            closeNetwork();
        }

        private void step() throws IOException {
            int choice = random.nextInt(100);
            if (streams.isEmpty() || choice < 20) {
                open();
                return;
            }
            Stream stream = streams.get(random.nextInt(streams.size()));
            StreamBytes side = random.nextBoolean() ? stream.out : stream.in;
            if (choice < 50) {
                write(side);
            } else if (choice < 58) {
                side.stalled = !side.stalled;
            } else if (choice < 61) {
                stream.socket.dropping = stream.in.stalled = true;
            } else if (choice < 69) {
                side.ends = true;
            } else if (choice < 73) {
                resetByGuest(stream);
            } else if (choice < 77) {
                resetByPeer(stream);
            } else if (choice < 80) {
                closeByGuest(stream);
            } else if (choice < 84) {
                idle();
            } else if (choice < 90) {
                exchangeDatagrams();
            } else {
                settle();
            }
        }

        private void write(StreamBytes side) {
            if (!side.ends) {
                side.wanted += 1 + random.nextInt(random.nextBoolean() ? BULK : 200_000);
            }
        }

        private void open() throws IOException {
            if (streams.size() == MOST_STREAMS) {
                return;
            }
            int port = PORT;
            int peerPort = server.socket().getLocalPort();
            SocketChannel peer = null;
            ByteBuffer syn = null;
            if (random.nextBoolean()) {
                port = nextPort++;
            } else {
                requests.clear();
                peer = SocketChannel.open(guest.network.forwarded().getFirst());
                await(() -> "a request for a connection", () -> !requests.isEmpty());
                syn = requests.remove();
                peerPort = syn.getShort(0) & 0xffff;
            }
            StreamBytes out = new StreamBytes("the peer", random);
            StreamBytes in = new StreamBytes("the guest", random);
            int buffer = 4096 << random.nextInt(2, 9);
            ModelSocket socket = new ModelSocket(guest, frame, port, peerPort, out, in, buffer);
            sockets.put(peerPort << 16 | port, socket);
            if (syn == null) {
                socket.connect();
            } else {
                socket.receive(syn);
            }
            await(() -> "a connection", () -> socket.connected);
            peer = peer == null ? server.accept() : peer;
            peer.configureBlocking(false);
            streams.add(new Stream(out, in, socket, peer));
            for (StreamBytes side : List.of(out, in)) {
                side.stalled = random.nextInt(3) == 0;
                side.wanted = side.stalled && random.nextBoolean() ? BULK : 0;
            }
        }

        // ---- steps that check

        private void settle() {
            await(
                    () ->
                            "progress: "
                                    + streams.stream()
                                            .filter(s -> !s.out.settled() || !s.in.settled())
                                            .toList(),
                    () -> streams.stream().allMatch(s -> s.out.settled() && s.in.settled()));
        }

        private void idle() {
            settle();
            Duration step = random.nextBoolean() ? Duration.ofSeconds(5) : Duration.ofMinutes(9);
            for (int i = 0; i < 40; i++) {
                guest.network.skip(step);
                pump();
            }
        }

        private void resetByGuest(Stream stream) throws IOException {
            stream.cut = true;
            stream.socket.abort();
            expectConfirmed(stream);
            assertThat(stream.peerReset || stream.writeFailed || stream.out.ends)
                    .as("a reset, and no end: %s", stream)
                    .isTrue();
            remove(stream);
        }

        /** The peer, late, reads all that the guest has had acknowledged. */
        private void expectConfirmed(Stream stream) {
            int confirmed = Math.min(stream.socket.acknowledged, stream.out.wanted);
            for (int i = random.nextInt(4); i > 0; i--) {
                guest.network.skip(Duration.ofSeconds(1));
                pump();
            }
            stream.out.stalled = false;
            await(() -> "the end: " + stream, () -> stream.peerReset || stream.out.ended);
            assertThat(stream.out.arrived)
                    .as("confirmed bytes: %s", stream)
                    .isGreaterThanOrEqualTo(confirmed);
        }

        private void resetByPeer(Stream stream) throws IOException {
            SocketChannel peer = stream.peer;
            InetSocket own = InetSocket.connectedTcp().get(InetSocket.Ends.of(peer));
            int confirmed = own == null || own.isSending() ? 0 : stream.written;
            stream.cut = true;
            peer.setOption(StandardSocketOptions.SO_LINGER, 0).close();
            // After the peer's end, only a write reveals the reset.
            stream.out.wanted += stream.out.ends ? 0 : 1;
            for (int i = random.nextInt(4); i > 0; i--) {
                pump();
            }
            stream.in.stalled = false;
            await(() -> "the reset: " + stream, () -> stream.socket.reset || stream.in.ended);
            assertThat(stream.in.arrived)
                    .as("confirmed bytes: %s", stream)
                    .isGreaterThanOrEqualTo(confirmed);
            stream.socket.abort();
            remove(stream);
        }

        /** The guest's program closes its socket, and the peer never does. */
        private void closeByGuest(Stream stream) throws IOException {
            stream.out.ends = true;
            stream.out.stalled = stream.in.stalled = false;
            settle();
            await(() -> "an acknowledgement: " + stream, stream.socket::allAcknowledged);
            stream.cut = stream.socket.forgotten = true;
            streams.remove(stream);
            idle();
            await(
                    () -> "the release of a closed connection",
                    () -> guest.network.statistics().connections() <= openStreams());
            stream.peer.close();
        }

        private long openStreams() {
            return streams.stream().filter(s -> !s.out.ended || !s.in.ended).count();
        }

        private void remove(Stream stream) throws IOException {
            streams.remove(stream);
            stream.peer.close();
        }

        private void exchangeDatagrams() throws IOException {
            try (DatagramChannel peer = DatagramChannel.open().bind(ANY_PORT)) {
                peer.configureBlocking(false);
                int port = nextPort++;
                int peerPort = peer.socket().getLocalPort();
                boolean outwards = random.nextBoolean();
                SocketAddress to = guest.network.forwarded().getLast();
                for (int i = 0; i < 4; i++, outwards = !outwards) {
                    byte[] data = new byte[random.nextInt(3) == 0 ? 0 : random.nextInt(1400)];
                    random.nextBytes(data);
                    Supplier<String> what = () -> "a datagram of %d bytes".formatted(data.length);
                    ByteBuffer got;
                    if (outwards) {
                        guest.udp(TestGuest.ADDRESS, port, TestGuest.GATEWAY, peerPort, data);
                        @Nullable SocketAddress[] from = new SocketAddress[1];
                        await(what, () -> (from[0] = receive(peer)) != null);
                        to = Objects.requireNonNull(from[0]);
                        got = scratch.flip();
                    } else {
                        peer.send(ByteBuffer.wrap(data), to);
                        await(what, () -> !datagrams.isEmpty());
                        got = datagrams.remove();
                        peerPort = got.getShort(0) & 0xffff;
                        port = got.getShort(2) & 0xffff;
                        got.position(8);
                    }
                    assertThat(got).isEqualTo(ByteBuffer.wrap(data));
                }
            }
        }

        private @Nullable SocketAddress receive(DatagramChannel peer) {
            try {
                return peer.receive(scratch.clear());
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        }

        private void closeNetwork() {
            boolean programsEnd = random.nextBoolean();
            if (programsEnd) {
                streams.forEach(stream -> stream.out.ends = true);
                guest.network.takeRest();
                for (int i = random.nextInt(20); i > 0; i--) {
                    pump();
                }
            } else if (random.nextBoolean()) {
                idle();
            }
            streams.forEach(stream -> stream.cut = true);
            guest.close();
            closed = true;
            for (Stream stream : streams) {
                expectConfirmed(stream);
                if (programsEnd && !stream.peerReset && !stream.writeFailed) {
                    assertThat(stream.out.arrived)
                            .as("an end only after all data: %s", stream)
                            .isEqualTo(stream.out.wanted);
                }
            }
        }

        // ---- time passes

        /** Lets both sides work once; returns whether the guest has received anything. */
        private boolean pump() {
            boolean any = false;
            for (int i = 0; i < 1000 && guest.frames.poll() instanceof ByteBuffer next; i++) {
                any = true;
                if (!closed && guest.ip(next) instanceof TestGuest.Ip packet) {
                    receive(packet);
                }
            }
            for (Stream stream : streams) {
                stream.socket.dropping &= stream.in.stalled;
                stream.socket.work();
                stream.workPeer(scratch);
                if (!stream.cut && (stream.socket.reset || stream.peerReset)) {
                    throw new AssertionError("a reset that no side has caused: " + stream);
                }
            }
            return any;
        }

        private void receive(TestGuest.Ip packet) {
            if (packet.protocol() == 17) {
                datagrams.add(packet.data());
            } else if (packet.protocol() == 6) {
                ModelSocket socket = sockets.get(packet.data().getInt(0));
                boolean request = (packet.u16(12) & 0x3f) == TcpHeader.SYN;
                if (request && (socket == null || socket.connected)) {
                    requests.add(packet.data());
                } else if (socket != null) {
                    socket.receive(packet.data());
                }
            }
        }

        /**
         * Pumps until something holds. While nothing happens, the timers of both sides run fast.
         */
        private void await(Supplier<String> what, BooleanSupplier done) {
            long end = System.nanoTime() + PATIENCE.toNanos();
            int skips = 0;
            for (int quiet = 0; !done.getAsBoolean(); ) {
                if (System.nanoTime() > end) {
                    throw new AssertionError("waited in vain for " + what.get());
                }
                if (pump()) {
                    quiet = 0;
                } else if (++quiet % 10 != 0) {
                    LockSupport.parkNanos(100_000);
                } else {
                    streams.forEach(stream -> stream.socket.timeout());
                    // The host's timers do not run fast, so this must reach no time limit.
                    guest.network.skip(Duration.ofSeconds(skips++ < 8 ? 1 : 0));
                }
            }
        }

        @Override
        public void close() throws IOException {
            for (Stream stream : streams) {
                stream.peer.close();
            }
            server.close();
            guest.network.close();
        }
    }
}
