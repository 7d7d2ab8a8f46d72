package io.queztl.node.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.limits.Ports;
import io.queztl.store.network.Reservation;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Addresses, packets and published ports follow a guest that migrates. */
class LinkMigrationTest extends LinkFixture {
    private static final String VM = "c".repeat(64);
    private static final int INSIDE = Subnet.address("10.0.2.15");

    /** Migrates a guest; {@code downtime} runs while it is paused. */
    private FakeGuest migrate(FakeGuest source, NamedNetwork target, int inside, Runnable downtime)
            throws Exception {
        FakeGuest next = guest(Endpoint.standby(target, source.endpoint.state()), inside);
        maintainUntil(() -> knowsAsMany(next.endpoint, source.endpoint));
        source.endpoint.hold();
        downtime.run();
        source.endpoint.handOver();
        next.endpoint.activate(source.endpoint.state());
        source.endpoint.close();
        return next;
    }

    /** Whether the target has had the time, which pre-copy gives it, to learn the members. */
    private static boolean knowsAsMany(Endpoint target, Endpoint source) {
        int base = source.network().subnet().base();
        for (int address = base + 1; address < base + 10; address++) {
            if (source.reaches(address) && !target.reaches(address)) {
                return false;
            }
        }
        return true;
    }

    @Test
    void migrations_underTrafficFromEveryNode_loseAndDoubleNothing() throws Exception {
        apply(0, 1, 2);
        List<FakeGuest> holders = new ArrayList<>(List.of(join(0, LAB, 20, "db")));
        int address = holders.getFirst().address();
        List<FakeGuest> senders = List.of(join(0, LAB, 2), join(1, LAB, 3), join(2, LAB, 4));
        for (FakeGuest each : senders) {
            awaitRoute(each, holders.getFirst());
        }
        AtomicBoolean done = new AtomicBoolean();
        FutureTask<List<String>> traffic =
                new FutureTask<>(() -> {
                    List<String> sent = new ArrayList<>();
                    while (!done.get()) {
                        for (FakeGuest each : senders) {
                            sent.add("packet " + sent.size());
                            each.send(address, sent.getLast());
                        }
                        LockSupport.parkNanos(300_000);
                    }
                    return sent;
                });
        Thread.ofPlatform().daemon().start(traffic);
        try {
            for (int node : new int[] {1, 1, 2, 0, 1, 0, 0, 2, 1, 2}) {
                FakeGuest next =
                        migrate(
                                holders.getLast(),
                                place(node, LAB),
                                address,
                                () -> LockSupport.parkNanos(20_000_000));
                holders.add(next);
                maintainUntil(() -> next.received.size() > 100);
            }
        } finally {
            done.set(true);
        }
        List<String> sent = traffic.get();
        holders.subList(0, holders.size() - 1).forEach(each -> each.endpoint.awaitClosed());
        for (FakeGuest each : senders) {
            assertThat(each.endpoint.lookUp("db")).containsExactly(address);
        }
        List<String> received = new ArrayList<>();
        for (FakeGuest each : holders) {
            while (!each.received.isEmpty()) {
                received.add(each.text());
            }
        }
        assertThat(received.stream().sorted().toList()).isEqualTo(sent.stream().sorted().toList());
    }

    @Test
    void migrationWithoutALink_forwardsWhatWasHeld_andKeepsTheAddressClaimed() throws Exception {
        FakeGuest source = join(0, LAB, 20, "db");
        FakeGuest client = join(0, LAB, 2, "client");
        awaitRoute(client, source);
        FakeGuest target =
                migrate(
                        source,
                        place(0, LAB),
                        source.address(),
                        () -> client.send(source.address(), "held"));
        assertThat(target.text()).isEqualTo("held");
        source.endpoint.awaitClosed();
        assertThat(source.received).isEmpty();
        maintainUntil(() -> RollCall.of(place(0, LAB).folder()).contains(target.endpoint.self()));
        assertThatThrownBy(() -> join(0, LAB, 20)).hasMessageContaining("in use by another VM");
    }

    @Test
    void targetThatIsSlowToResume_losesNothing() throws Exception {
        FakeGuest source = join(0, LAB, 20);
        FakeGuest client = join(0, LAB, 2);
        awaitRoute(client, source);
        FakeGuest target = migrate(source, place(0, LAB), source.address(), () -> {});
        target.paused = true;
        client.send(target.address(), "early");
        Thread.sleep(500);
        target.paused = false;
        assertThat(target.text()).isEqualTo("early");
    }

    @Test
    void cancelledMigration_deliversWhatWasHeldInOrder() throws Exception {
        apply(0, 1);
        FakeGuest source = join(0, LAB, 20, "db");
        FakeGuest client = join(1, LAB, 2);
        awaitRoute(client, source);
        FakeGuest target =
                guest(Endpoint.standby(place(1, LAB), source.endpoint.state()), source.address());
        source.endpoint.hold();
        client.send(source.address(), "one");
        client.send(source.address(), "two");
        Thread.sleep(50);
        assertThat(source.received).isEmpty();
        target.endpoint.close();
        source.endpoint.resume();
        client.send(source.address(), "three");
        assertThat(List.of(source.text(), source.text(), source.text()))
                .containsExactly("one", "two", "three");
        assertThat(target.received).isEmpty();
    }

    private FakeGuest publish(Reservation.Port... ports) throws Exception {
        vms.put(VM, new Reservation(Map.of(), List.of(ports)));
        apply(0, 1, 2);
        FakeGuest guest =
                guest(
                        Endpoint.join(folders(0).ports(VM), Subnet.text(PortNetwork.VM), List.of()),
                        INSIDE);
        for (int node = 0; node < 3; node++) {
            int gateway = PortNetwork.node(node);
            maintainUntil(() -> guest.endpoint.reaches(gateway));
        }
        return guest;
    }

    private static void write(Socket client, String text) {
        try {
            client.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static void expect(Socket client, String text) throws IOException {
        assertThat(client.getInputStream().readNBytes(text.length()))
                .asString(StandardCharsets.US_ASCII)
                .isEqualTo(text);
    }

    private static void echo(String host, int port) throws IOException {
        try (Socket client = new Socket(host, port)) {
            write(client, "new");
            expect(client, "new");
        }
    }

    @Test
    void publishedPorts_answerOnEveryNode_andSurviveMigrationsAndTheSourcesLink() throws Exception {
        int port = Ports.reserve();
        FakeGuest guest =
                publish(
                        new Reservation.Port(null, "0.0.0.0", port, FakeGuest.ECHO, false),
                        new Reservation.Port(null, "0.0.0.0", port, FakeGuest.ECHO, true));
        try (Socket open = new Socket(host(2), port);
                DatagramSocket udp = new DatagramSocket(0, InetAddress.ofLiteral(host(2)))) {
            for (int target : new int[] {1, 0, 2, 1}) {
                guest =
                        migrate(
                                guest,
                                folders(target).ports(VM),
                                INSIDE,
                                () -> write(open, "paused"));
                expect(open, "paused");
                for (int node = 0; node < 3; node++) {
                    echo(host(node), port);
                    udp.send(
                            new DatagramPacket(
                                    new byte[] {(byte) node},
                                    1,
                                    InetAddress.ofLiteral(host(node)),
                                    port));
                    DatagramPacket reply = new DatagramPacket(new byte[1], 1);
                    udp.receive(reply);
                    assertThat(reply.getData()).containsExactly(node);
                }
            }
            stop(0);
            write(open, "x".repeat(50_000));
            expect(open, "x".repeat(50_000));

            guest.endpoint.close();
            assertThatThrownBy(() -> open.getInputStream().read())
                    .isInstanceOf(SocketException.class);
        }
    }

    @Test
    void portOfOneNode_isBoundThereAlone_onceItIsFree_andUntilItIsReleased() throws Exception {
        int port = Ports.reserve();
        try (ServerSocket _ = new ServerSocket(port, 1, InetAddress.ofLiteral(host(1)))) {
            publish(new Reservation.Port(name(1), host(1), port, FakeGuest.ECHO, false));
            links.values().forEach(Link::maintain);
            assertThat(log)
                    .filteredOn(line -> line.contains("cannot publish port " + port))
                    .hasSize(1);
        }
        links.values().forEach(Link::maintain);
        echo(host(1), port);
        vms.clear();
        apply(1);
        new ServerSocket(port, 1, InetAddress.ofLiteral(host(1))).close();
        assertThat(folders(1).ports(VM).folder()).doesNotExist();
    }

    @Test
    void guest_opensNothingThroughTheGatewayOfItsPorts() throws Exception {
        try (ServerSocket service = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            FakeGuest guest =
                    publish(
                            new Reservation.Port(
                                    name(0), host(0), Ports.reserve(), FakeGuest.ECHO, false));
            int port = service.getLocalPort();
            guest.send(
                    FakeGuest.segment(
                            INSIDE, PortNetwork.node(0), 80 << 16 | port, 1, 0, 2, new byte[0]));
            guest.send(FakeGuest.datagram(INSIDE, PortNetwork.node(0), 80, port, new byte[1]));
            for (int i = 0; i < 2; i++) {
                assertThat(guest.received.take().get(FakeGuest.IP + 9))
                        .as("ICMP")
                        .isEqualTo((byte) 1);
            }
        }
    }
}
