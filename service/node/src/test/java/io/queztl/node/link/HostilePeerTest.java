package io.queztl.node.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.devices.net.Subnet;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** The test plays node 0 with frames of its own, against the link of node 1. */
class HostilePeerTest extends LinkFixture {
    private static final int PEER = Subnet.address("10.92.0.9");
    private static final int TYPE = FakeGuest.IP - 2;

    private TlsConnection connect(Identity key) throws IOException {
        TlsConnection tls =
                new MutualTls(key, node(1).fingerprint()::equals)
                        .connect(node(1).address().link(), Duration.ofSeconds(60));
        tls.out().write(ByteBuffer.allocate(8).putLong(NodeConnection.HELLO).array());
        return tls;
    }

    private static byte[] frame(NetworkInfo network, ByteBuffer packet) {
        return ByteBuffer.allocate(12 + packet.limit())
                .putInt(packet.limit())
                .putLong(Long.parseUnsignedLong(network.id().substring(0, 16), 16))
                .put(packet.array(), 0, packet.limit())
                .array();
    }

    private static ByteBuffer claim(int address, String names) {
        return ByteBuffer.allocate(FakeGuest.IP + 5 + names.length())
                .putShort(TYPE, (short) 0x88b6)
                .putInt(FakeGuest.IP + 1, address)
                .put(FakeGuest.IP + 5, names.getBytes(StandardCharsets.ISO_8859_1));
    }

    private static ByteBuffer datagram(int from, int to, int port, String text) {
        return FakeGuest.datagram(from, to, port, port, text.getBytes(StandardCharsets.US_ASCII));
    }

    private static void awaitEnd(TlsConnection tls) {
        try {
            tls.in().transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            // A reset ends it, too.
        }
    }

    @Test
    void strangersKey_isRefused() {
        apply(1);
        assertThatThrownBy(
                        () -> {
                            try (TlsConnection tls = connect(Identity.generate())) {
                                new DataInputStream(tls.in()).readLong();
                            }
                        })
                .isInstanceOf(IOException.class);
    }

    @Test
    void spoofedPackets_areDropped() throws Exception {
        apply(1, 2);
        FakeGuest victim = join(1, LAB, 2);
        FakeGuest third = join(2, LAB, 3);
        awaitRoute(third, victim);
        int to = victim.address();
        try (TlsConnection tls = connect(keys.getFirst())) {
            for (byte[] frame :
                    List.of(
                            frame(LAB, datagram(PEER, to, 9, "before its claim")),
                            frame(LAB, claim(PEER, "peer")),
                            frame(LAB, datagram(third.address(), to, 9, "as another member")),
                            frame(
                                    LAB,
                                    datagram(
                                            Subnet.address(LAB.gateway()),
                                            to,
                                            9,
                                            "as the gateway")),
                            frame(LAB, datagram(PEER, to, 68, "as the DHCP server")),
                            frame(OTHER, datagram(PEER, to, 9, "in another network")),
                            frame(
                                    LAB,
                                    datagram(third.address(), to, 9, "as forwarded")
                                            .putShort(TYPE, (short) 0x88b7)),
                            frame(
                                    LAB,
                                    datagram(PEER, to, 9, "as ARP").putShort(TYPE, (short) 0x0806)),
                            frame(LAB, datagram(PEER, third.address(), 9, "to a third node")),
                            frame(LAB, datagram(PEER, to, 9, "allowed")))) {
                tls.out().write(frame);
            }
            assertThat(victim.text()).isEqualTo("allowed");
            victim.send(third.address(), "end");
            assertThat(third.text()).isEqualTo("end");
            assertThat(third.endpoint.lookUp("peer")).isEmpty();
        }
    }

    @Test
    void guest_canSendNeitherNoticesNorForwardedPackets() throws Exception {
        apply(0, 1);
        FakeGuest guest = join(0, LAB, 2);
        FakeGuest victim = join(1, LAB, 3);
        awaitRoute(guest, victim);
        for (int type : new int[] {0x88b5, 0x88b6, 0x88b7}) {
            guest.send(
                    datagram(guest.address(), victim.address(), 9, "typed")
                            .putShort(TYPE, (short) type));
        }
        guest.send(datagram(PEER, victim.address(), 9, "spoofed"));
        guest.send(victim.address(), "end");
        assertThat(victim.text()).isEqualTo("end");
    }

    @Test
    void malformedFrame_endsTheConnection_withALineInTheLog() throws Exception {
        apply(1);
        for (byte[] frame :
                List.of(
                        ByteBuffer.allocate(12).putInt(Integer.MAX_VALUE).array(),
                        ByteBuffer.allocate(12).putInt(-1).array(),
                        frame(LAB, ByteBuffer.allocate(3)),
                        frame(LAB, claim(PEER, "").limit(FakeGuest.IP + 2)),
                        frame(LAB, claim(PEER, "no\nname")),
                        frame(LAB, claim(Subnet.address(LAB.gateway()), "gateway")),
                        frame(LAB, claim(Subnet.address("192.0.2.1"), "outside")))) {
            log.clear();
            try (TlsConnection tls = connect(keys.getFirst())) {
                tls.out().write(frame);
                awaitEnd(tls);
            }
            maintainUntil(() -> log.stream().anyMatch(line -> line.contains("node 'n0' is down")));
            assertThat(log).noneMatch(line -> line.contains("timed out") || line.contains("\n"));
        }
    }

    @Test
    void mutatedFrames_crashNoThread_andTheLinkKeepsWorking() throws Exception {
        long seed = Long.getLong("queztl.seed", 1);
        System.out.println("HostilePeerTest: replay with -Dqueztl.seed=" + seed);
        Random random = new Random(seed);
        List<Throwable> crashes = new CopyOnWriteArrayList<>();
        Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> crashes.add(e));
        try {
            apply(1);
            FakeGuest victim = join(1, LAB, 2);
            for (int round = 0; round < 20; round++) {
                try (TlsConnection tls = connect(keys.getFirst())) {
                    tls.out().write(frame(LAB, claim(PEER, "peer")));
                    for (int i = 0; i < 200; i++) {
                        tls.out().write(frame(LAB, mutated(random, victim.address(), i >= 190)));
                    }
                    tls.tcp().shutdownOutput();
                    awaitEnd(tls);
                } catch (IOException e) {
                    // The link has disconnected the peer.
                }
            }
            assertThat(victim.received).isNotEmpty();
            apply(2);
            FakeGuest later = join(1, LAB, 200);
            awaitRoute(join(2, LAB, 201), later);
            assertThat(crashes).isEmpty();
        } finally {
            Thread.setDefaultUncaughtExceptionHandler(before);
        }
    }

    private static ByteBuffer mutated(Random random, int to, boolean notice) {
        ByteBuffer packet =
                notice
                        ? claim(PEER, "peer").put(FakeGuest.IP, (byte) random.nextInt(8))
                        : FakeGuest.segment(
                                PEER,
                                to,
                                80,
                                1,
                                1,
                                random.nextInt(64),
                                new byte[random.nextInt(3000)]);
        for (int i = random.nextInt(3); i > 0; i--) {
            packet.put(random.nextInt(Math.min(packet.limit(), 66)), (byte) random.nextInt());
        }
        return random.nextInt(4) == 0
                ? packet.limit(random.nextInt(FakeGuest.IP, Math.min(packet.limit(), 80)))
                : packet;
    }
}
