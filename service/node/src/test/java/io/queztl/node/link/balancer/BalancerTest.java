package io.queztl.node.link.balancer;

import static io.queztl.node.link.balancer.Packet.ACK;
import static io.queztl.node.link.balancer.Packet.FIN;
import static io.queztl.node.link.balancer.Packet.RST;
import static io.queztl.node.link.balancer.Packet.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.net.InternetChecksum;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A balancer in simulated time. The checksums of all packets that it sends are verified. */
class BalancerTest {
    private static final int IP = NetworkBackend.HEADER_BYTES + 14;
    private static final int TRANSPORT = IP + 20;
    private static final int CLIENT = Subnet.address("10.92.0.2");
    private static final int GROUP = Subnet.address("10.92.0.77");
    private static final int TCP = 6;
    private static final int UDP = 17;

    private long now = Long.MAX_VALUE - 1_000_000_000L;
    private final Balancer balancer = new Balancer(() -> now);
    private final List<Packet> toClient = new ArrayList<>();
    private final Clients clients = packet -> toClient.add(checked(packet));
    private final Member a = new Member();
    private final Member b = new Member();

    private final class Member implements Route {
        final List<Packet> received = new ArrayList<>();
        final Backend backend = balancer.add(PortNetwork.node(3), this);
        boolean reachable = true;
        boolean gone;

        Member serve(boolean serving) {
            balancer.serve(backend, serving);
            return this;
        }

        int connections() {
            return balancer.connections(backend);
        }

        void answer(Packet to, int sequence, int flags) {
            int ports = to.destinationPort() << 16 | to.sourcePort();
            balancer.fromMember(
                    backend,
                    segment(
                            to.destination(),
                            to.source(),
                            ports,
                            sequence,
                            to.nextSequence(),
                            flags));
        }

        @Override
        public void send(ByteBuffer packet) {
            received.add(checked(packet));
        }

        @Override
        public boolean isReachable() {
            return reachable;
        }

        @Override
        public boolean isGone() {
            return gone;
        }
    }

    private static ByteBuffer ip(int from, int to, int protocol, int fragment, int bytes) {
        ByteBuffer packet =
                ByteBuffer.allocate(TRANSPORT + bytes)
                        .putInt(IP, 0x4500_0000 | 20 + bytes)
                        .putShort(IP + 6, (short) fragment)
                        .put(IP + 9, (byte) protocol)
                        .putInt(IP + 12, from)
                        .putInt(IP + 16, to);
        long sum = InternetChecksum.add(0, packet, IP, 20);
        return packet.putShort(IP + 10, (short) InternetChecksum.finish(sum));
    }

    private static long transportSum(ByteBuffer packet) {
        int bytes = packet.limit() - TRANSPORT;
        return InternetChecksum.add(packet.get(IP + 9) + bytes, packet, IP + 12, 8 + bytes);
    }

    private static ByteBuffer segment(
            int from, int to, int ports, int sequence, int ack, int flags) {
        ByteBuffer packet =
                ip(from, to, TCP, 0, 20)
                        .putInt(TRANSPORT, ports)
                        .putInt(TRANSPORT + 4, sequence)
                        .putInt(TRANSPORT + 8, ack)
                        .putShort(TRANSPORT + 12, (short) (5 << 12 | flags));
        return packet.putShort(
                TRANSPORT + 16, (short) InternetChecksum.finish(transportSum(packet)));
    }

    private static ByteBuffer datagram(int from, int to, int ports, int fragment) {
        ByteBuffer packet =
                ip(from, to, UDP, fragment, 16)
                        .putInt(TRANSPORT, ports)
                        .putShort(TRANSPORT + 4, (short) 16);
        return packet.putShort(
                TRANSPORT + 6, (short) InternetChecksum.finishTransport(transportSum(packet)));
    }

    private Packet checked(ByteBuffer data) {
        Packet packet = Objects.requireNonNull(Packet.of(data)).copy();
        assertThat(InternetChecksum.valid(InternetChecksum.add(0, data, IP, 20))).isTrue();
        if (packet.isTcp() || packet.isUdp() && !packet.isLaterFragment()) {
            assertThat(InternetChecksum.valid(transportSum(data))).isTrue();
        }
        return packet;
    }

    private void send(int port, int sequence, int ack, int flags) {
        balancer.fromClient(clients, segment(CLIENT, GROUP, port << 16 | 80, sequence, ack, flags));
    }

    private void sendDatagram(int port, int fragment) {
        balancer.fromClient(clients, datagram(CLIENT, GROUP, port << 16 | 53, fragment));
    }

    private void pass(long nanos) {
        now += nanos;
        balancer.maintain();
    }

    private void passSeconds(int seconds) {
        pass(Duration.ofSeconds(seconds).toNanos());
    }

    /** Opens a connection in which the client's numbers begin at 100 and the member's at 500. */
    private void connect(int port, Member expected) {
        send(port, 100, 0, SYN);
        expected.answer(expected.received.getLast(), 500, SYN | ACK);
        send(port, 101, 501, ACK);
    }

    /** Starts a connection that goes to {@code a}, while {@code b} serves too. */
    private Packet askBoth() {
        a.serve(true);
        send(4000, 100, 0, SYN);
        b.serve(true);
        return a.received.getLast();
    }

    @Test
    void connections_goToTheServingMemberWithTheFewest() {
        Member starting = new Member();
        a.serve(true);
        connect(1, a);
        connect(2, a);
        b.serve(true);
        connect(3, b);
        connect(4, b);
        for (int port = 5; port < 15; port++) {
            send(port, 100, 0, SYN);
        }
        assertThat(List.of(a.connections(), b.connections())).containsExactly(7, 7);
        assertThat(starting.received).isEmpty();
        assertThat(toClient)
                .allMatch(each -> each.source() == GROUP && each.destination() == CLIENT)
                .extracting(Packet::destinationPort)
                .containsExactly(1, 2, 3, 4);
    }

    @Test
    void memberRefuses_clientSeesOnlyTheNextOnesAnswer() {
        a.answer(askBoth(), 0, RST | ACK);
        b.answer(b.received.getLast(), 500, SYN | ACK);
        assertThat(toClient).extracting(Packet::flags).containsExactly(SYN | ACK);
        assertThat(a.connections()).isZero();

        connect(4001, b);
        assertThat(a.received).hasSize(1);
        pass(Handshake.AVOID_NANOS);
        connect(4002, a);
        assertThat(a.connections()).isOne();
    }

    @Test
    void memberIsSlow_anotherIsAsked_andTheLoserIsReset() {
        Packet first = askBoth();
        pass(Handshake.SLOW_NANOS);
        a.answer(first, 500, SYN | ACK);
        b.answer(b.received.getLast(), 900, SYN | ACK);
        assertThat(toClient).extracting(Packet::sequence).containsExactly(500);
        assertThat(b.received).extracting(Packet::flags).containsExactly(SYN, RST);
        assertThat(List.of(a.connections(), b.connections())).containsExactly(1, 0);
    }

    @Test
    void memberRemembersAnEarlierConnection_isAskedOnAnotherPort() {
        a.serve(true);
        send(4000, 100, 0, SYN);
        a.answer(a.received.getLast(), 7, ACK);
        assertThat(a.received).extracting(Packet::flags).containsExactly(SYN, RST, SYN);
        assertThat(a.received.getLast().sourcePort())
                .isNotEqualTo(a.received.getFirst().sourcePort());
        assertThat(toClient).isEmpty();
    }

    @Test
    void noMemberServesOrAccepts_clientIsResetAtOnce() {
        send(3999, 100, 0, SYN);
        a.answer(askBoth(), 0, RST | ACK);
        b.answer(b.received.getLast(), 0, RST | ACK);
        assertThat(toClient)
                .hasSize(2)
                .allMatch(each -> each.flags() == (RST | ACK) && each.acknowledgement() == 101);
    }

    @Test
    void membersAreUnreachableOrSilent_clientIsResetAfterALimit() {
        a.serve(true).reachable = false;
        send(4000, 100, 0, SYN);
        pass(Handshake.UNREACHABLE_NANOS - 1);
        assertThat(toClient).isEmpty();
        pass(1);
        assertThat(toClient).hasSize(1);

        send(4001, 100, 0, SYN);
        a.reachable = true;
        pass(1);
        send(4001, 100, 0, SYN);
        assertThat(a.received).extracting(Packet::flags).containsExactly(SYN, SYN);
        pass(Handshake.SILENT_NANOS);
        assertThat(toClient).extracting(Packet::flags).containsExactly(RST | ACK, RST | ACK);
        assertThat(a.connections()).isZero();
    }

    @Test
    void memberOutOfService_hasItsConnectionUntilBothEndsAreAcknowledged() {
        connect(4000, a.serve(true));
        a.serve(false);
        connect(4001, b.serve(true));
        send(4000, 101, 501, FIN | ACK);
        a.answer(a.received.getLast(), 501, FIN | ACK);
        passSeconds(60);
        assertThat(a.connections()).isOne();
        send(4000, 102, 502, ACK);
        assertThat(a.connections()).isZero();

        connect(4000, b);
        assertThat(b.connections()).isEqualTo(2);
        assertThat(toClient).noneMatch(each -> each.has(RST));
    }

    @Test
    void memberStopsOrIsRemoved_itsClientsAreReset() {
        connect(4000, a.serve(true));
        connect(4001, b.serve(true));
        toClient.clear();
        a.gone = true;
        passSeconds(1);
        balancer.remove(b.backend);
        assertThat(toClient)
                .allMatch(each -> each.flags() == RST && each.sequence() == 501)
                .extracting(Packet::destinationPort)
                .containsExactly(4000, 4001);
        assertThat(b.received.getLast().flags()).isEqualTo(RST);
        assertThat(b.received.getLast().sequence()).isEqualTo(101);
    }

    @Test
    void udpFlow_staysWithItsMember_untilThatDrainsAndTheFlowPauses() {
        a.serve(true);
        sendDatagram(4000, 0);
        b.serve(true);
        passSeconds(60);
        sendDatagram(4000, 0x2000);
        sendDatagram(9, 2);
        a.serve(false);
        passSeconds(1);
        sendDatagram(4000, 0);
        assertThat(a.received).hasSize(4);
        int ports = 53 << 16 | a.received.getLast().sourcePort();
        balancer.fromMember(a.backend, datagram(PortNetwork.VM, PortNetwork.node(3), ports, 0));
        assertThat(toClient).extracting(Packet::destinationPort).containsExactly(4000);

        passSeconds(3);
        assertThat(a.connections()).isZero();
        sendDatagram(4000, 0);
        assertThat(b.received).hasSize(1);
    }

    @Test
    void echoRequest_isAnswered() {
        balancer.fromClient(
                clients,
                ip(CLIENT, GROUP, 1, 0, 12).put(TRANSPORT, (byte) 8).putInt(TRANSPORT + 8, 42));
        ByteBuffer reply = toClient.getFirst().data();
        assertThat(reply.getInt(TRANSPORT + 8)).isEqualTo(42);
        assertThat(InternetChecksum.valid(InternetChecksum.add(0, reply, TRANSPORT, 12))).isTrue();
    }

    @Test
    void clientOpensTooManyFlows_othersAreStillServed() {
        Backend sink = balancer.add(PortNetwork.node(3), new Sink(new ArrayList<>()));
        balancer.serve(sink, true);
        for (int port = 0; port < Balancer.MAX_CLIENT_SESSIONS + 10; port++) {
            sendDatagram(port, 0);
        }
        balancer.fromClient(clients, datagram(CLIENT + 1, GROUP, 53, 0));
        assertThat(balancer.connections(sink)).isEqualTo(Balancer.MAX_CLIENT_SESSIONS + 1);
    }

    /** A member that keeps its last packet, and checks nothing. */
    private record Sink(List<Packet> last) implements Route {
        @Override
        public void send(ByteBuffer packet) {
            last.clear();
            last.add(Objects.requireNonNull(Packet.of(packet)).copy());
        }

        @Override
        public boolean isReachable() {
            return true;
        }

        @Override
        public boolean isGone() {
            return false;
        }
    }

    @Test
    void hostilePackets_breakNothing_andLeaveNoConnectionBehind() {
        long seed = Long.getLong("queztl.test.seed", 20_261_226);
        Random random = new Random(seed);
        List<Sink> sinks = List.of(new Sink(new ArrayList<>()), new Sink(new ArrayList<>()));
        List<Backend> backends = sinks.stream().map(sink -> balancer.add(1, sink)).toList();
        Clients deaf = packet -> {};
        for (int i = 0; i < 50_000; i++) {
            int member = random.nextInt(2);
            List<Packet> last = sinks.get(member).last;
            boolean reply =
                    random.nextBoolean() && !last.isEmpty() && !last.getFirst().isLaterFragment();
            int from = reply ? PortNetwork.VM : CLIENT;
            int ports =
                    reply
                            ? last.getFirst().destinationPort() << 16 | last.getFirst().sourcePort()
                            : random.nextInt(8) << 16 | 80;
            int flags = random.nextBoolean() ? (reply ? SYN | ACK : SYN) : random.nextInt(32);
            ByteBuffer packet =
                    random.nextInt(4) == 0
                            ? datagram(
                                    from, GROUP, ports, random.nextInt(2) << 13 | random.nextInt(2))
                            : segment(
                                    from,
                                    GROUP,
                                    ports,
                                    random.nextInt(3),
                                    random.nextInt(3),
                                    flags);
            if (random.nextInt(4) == 0) {
                packet.put(random.nextInt(packet.limit()), (byte) random.nextInt());
                packet.limit(
                        random.nextBoolean() ? packet.limit() : random.nextInt(packet.limit()));
            }
            if (reply) {
                balancer.fromMember(backends.get(member), packet);
            } else {
                balancer.fromClient(deaf, packet);
            }
            if (i % 50 == 0) {
                balancer.serve(backends.get(member), random.nextInt(4) > 0);
                pass(random.nextLong(Handshake.AVOID_NANOS));
            }
        }
        passSeconds(3 * 3600);
        assertThat(backends).as("seed %d", seed).extracting(balancer::connections).containsOnly(0);
    }
}
