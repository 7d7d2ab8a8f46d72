package io.queztl.node.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import io.queztl.limits.Ports;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.NetworkPlan.Phase;
import io.queztl.store.network.Reservation;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Three links lead a group's ports and address to its members. */
class LinkGroupTest extends LinkFixture {
    private static final String GROUP = "9".repeat(64);
    private static final int ADDRESS = Subnet.address("10.92.0.77");
    private static final int INSIDE = Subnet.address("10.0.2.15");
    private static final int SYN = 2;
    private static final int RST = 4;
    private static final int ACK = 16;

    private final Map<String, Phase> members = new HashMap<>();
    private int port;

    @BeforeEach
    void createGroup() throws IOException {
        port = Ports.reserve();
        plan(0, 1, 2);
    }

    /** Gives some links the current members. */
    private void plan(int... which) {
        Reservation networking =
                new Reservation(
                        Map.of(LAB.name(), Subnet.text(ADDRESS)),
                        List.of(
                                new Reservation.Port(
                                        null, "127.0.0.1", port, FakeGuest.ECHO, false),
                                new Reservation.Port(
                                        null, "127.0.0.1", port, FakeGuest.ECHO, true)));
        groups.put(GROUP, new NetworkPlan.Group("web", networking, members));
        index++;
        apply(which);
    }

    private static String id(int member) {
        return "e%d".formatted(member).repeat(32);
    }

    /** Starts the member with a node's number on that node, and tells that node's link only. */
    private FakeGuest serve(int node) throws Exception {
        members.put(id(node), Phase.SERVING);
        plan(node);
        FakeGuest guest =
                guest(
                        Endpoint.join(
                                folders(node).ports(id(node)),
                                Subnet.text(PortNetwork.VM),
                                List.of()),
                        INSIDE);
        maintainUntil(() ->
                links.keySet().stream()
                        .allMatch(each -> guest.endpoint.reaches(PortNetwork.node(each))));
        return guest;
    }

    /** Sends a byte and waits for its echo, while the links are maintained. */
    private void echo(Socket client) throws Exception {
        client.getOutputStream().write(42);
        maintainUntil(() -> client.getInputStream().available() > 0);
        assertThat(client.getInputStream().read()).isEqualTo(42);
    }

    private void echo(String host) throws Exception {
        try (Socket client = new Socket(host, port)) {
            echo(client);
        }
    }

    private List<String> drained(int node) {
        return Objects.requireNonNull(links.get(node)).drained();
    }

    @Test
    void noMember_clientIsReset() {
        assertThatThrownBy(
                        () -> {
                            try (Socket client = new Socket(host(1), port)) {
                                client.getInputStream().read();
                            }
                        })
                .isInstanceOf(SocketException.class)
                .hasMessageContaining("reset");
    }

    @Test
    void ports_answerOnEveryNode_despiteASilentMember_andPlansThatAreBehind() throws Exception {
        FakeGuest silent = serve(0);
        serve(1);
        silent.endpoint.hold();
        for (String host : List.of("127.0.0.1", host(0), host(1), host(2))) {
            echo(host);
            echo(host);
        }
        silent.endpoint.resume();
        try (DatagramSocket udp = new DatagramSocket(0, InetAddress.ofLiteral(host(2)))) {
            udp.send(new DatagramPacket(new byte[] {7}, 1, InetAddress.ofLiteral(host(2)), port));
            DatagramPacket reply = new DatagramPacket(new byte[1], 1);
            udp.receive(reply);
            assertThat(reply.getData()).containsExactly(7);
        }

        groups.clear();
        apply(1);
        new ServerSocket(port, 1, InetAddress.ofLiteral(host(1))).close();
        assertThat(folders(1).ports(id(1)).folder()).doesNotExist();
    }

    @Test
    void drainingMember_isDrainedOnlyWhenTheConnectionsOfAllLinksHaveEnded() throws Exception {
        FakeGuest old = serve(0);
        try (Socket open = new Socket(host(2), port)) {
            echo(open);
            serve(1);
            members.put(id(0), Phase.DRAINING);
            plan(0);
            for (int i = 0; i < 20; i++) {
                links.values().forEach(Link::maintain);
                echo(open);
                assertThat(drained(0)).isEmpty();
            }
        }
        maintainUntil(() -> drained(0).contains(id(0).substring(0, 16)));
        old.endpoint.close();
        echo(host(2));
    }

    private static void send(
            FakeGuest client, int clientPort, int sequence, int flags, String text) {
        client.send(
                FakeGuest.segment(
                        client.address(),
                        ADDRESS,
                        clientPort << 16 | FakeGuest.ECHO,
                        sequence,
                        sequence,
                        flags,
                        text.getBytes(StandardCharsets.US_ASCII)));
    }

    /** Waits for a segment of the group, and returns its flags. */
    private int flags(FakeGuest client) throws Exception {
        maintainUntil(() -> !client.received.isEmpty());
        ByteBuffer segment = client.received.take();
        assertThat(segment.getInt(FakeGuest.IP + 12)).isEqualTo(ADDRESS);
        return segment.get(FakeGuest.IP + 33);
    }

    @Test
    void name_leadsToAMember_andAConnectionFollowsItsClientsMigrations() throws Exception {
        serve(1);
        FakeGuest first = join(0, LAB, 2);
        FakeGuest watcher = join(2, LAB, 3);
        awaitRoute(first, watcher);
        maintainUntil(() -> first.endpoint.lookUp("web").equals(List.of(ADDRESS)));
        send(first, 4001, 1, ACK, "stray");
        assertThat(flags(first)).isEqualTo(RST);
        send(first, 4000, 100, SYN, "");
        assertThat(flags(first)).isEqualTo(SYN | ACK);

        FakeGuest client = first;
        for (int node : new int[] {1, 2, 0}) {
            FakeGuest next =
                    guest(
                            Endpoint.standby(place(node, LAB), client.endpoint.state()),
                            first.address());
            maintainUntil(() ->
                    next.endpoint.reaches(ADDRESS) && next.endpoint.reaches(watcher.address()));
            client.endpoint.handOver();
            next.endpoint.activate(client.endpoint.state());
            client = next;
            send(client, 4000, 101, ACK, "hello");
            assertThat(flags(client)).isEqualTo(ACK);
        }

        groups.clear();
        apply(0, 1, 2);
        maintainUntil(() -> watcher.endpoint.lookUp("web").isEmpty());
    }

    @Test
    void report_hasAFixedFormat_andMalformedOnesAreRefused() throws IOException {
        String hex = "01" + "0000000000000007" + "000000000000000a01" + "000000000000000b03";
        GroupReport report =
                new GroupReport(7, Map.of(10L, Phase.SERVING, 11L, Phase.DRAINING), Set.of(11L));
        assertThat(GroupReport.decode(bytes(hex))).isEqualTo(report);
        assertThat(report.encode()).isEqualTo(bytes(hex));
        for (String malformed : List.of("01", hex + "00", hex + "000000000000000c04")) {
            assertThatThrownBy(() -> GroupReport.decode(bytes(malformed)))
                    .isInstanceOf(IOException.class);
        }
    }

    private static ByteBuffer bytes(String hex) {
        return ByteBuffer.wrap(HexFormat.of().parseHex(hex));
    }

    @Test
    void linkThatIsSilent_delaysADrainOnlyForAWhile() {
        members.put(id(0), Phase.DRAINING);
        plan();
        GroupMembers view = new GroupMembers(0);
        view.follow(
                new NetworkPlan("test", 9, name(0), 1, nodes, List.of(), vms, groups),
                Objects.requireNonNull(groups.get(GROUP)));
        long member = Link.key(id(0));
        long later = Duration.ofSeconds(6).toNanos();
        assertThat(view.isDrainedElsewhere(member, 0)).isFalse();
        assertThat(view.isDrainedElsewhere(member, later)).isTrue();
        view.received(name(1), new GroupReport(8, Map.of(), Set.of()), later);
        assertThat(view.isDrainedElsewhere(member, later)).isFalse();
    }
}
