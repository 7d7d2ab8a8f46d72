package io.queztl.devices.net.user;

import static io.queztl.devices.net.user.TestGuest.ADDRESS;
import static io.queztl.devices.net.user.TestGuest.GATEWAY;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.user.MigratingGuest.Anchor;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A guest's connections to real sockets on loopback, while it migrates. */
@Timeout(120)
class NetworkMigrationTest {
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    private static final int WAIT_MILLIS = 30_000;

    private final List<AutoCloseable> open = new ArrayList<>();
    private int nextPort = 40_000;

    /** Both ends of a TCP connection. */
    private record Pair(GuestTcp guest, Socket host) {
        void exchange() throws Exception {
            int before = guest.received.size();
            host.getOutputStream().write("ping".getBytes(US_ASCII));
            guest.pump(() -> guest.received.size() == before + 4 || guest.reset);
            guest.write("pong".getBytes(US_ASCII));
            guest.pump(() -> guest.allAcknowledged() || guest.reset);
            assertThat(guest.reset).as("reset").isFalse();
            assertThat(host.getInputStream().readNBytes(4)).asString(US_ASCII).isEqualTo("pong");
        }

        void finish() throws Exception {
            host.close();
            guest.finish();
            guest.pump(() -> guest.ended && guest.allAcknowledged());
        }

        void assertHostIsReset() {
            assertThatThrownBy(() -> host.getInputStream().read())
                    .isInstanceOf(SocketException.class);
        }
    }

    @AfterEach
    void closeAll() throws Exception {
        for (AutoCloseable each : open.reversed()) {
            each.close();
        }
    }

    private <T extends AutoCloseable> T closing(T resource) {
        open.add(resource);
        return resource;
    }

    private MigratingGuest vm(String... forwards) throws IOException {
        return closing(new MigratingGuest(TestGuest.options("user,host-access", forwards)));
    }

    private Pair connect(TestGuest guest) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, LOOPBACK)) {
            GuestTcp tcp = new GuestTcp(guest, ADDRESS, nextPort++, GATEWAY, server.getLocalPort());
            assertThat(tcp.connect()).isTrue();
            Socket host = closing(server.accept());
            host.setSoTimeout(WAIT_MILLIS);
            return new Pair(tcp, host);
        }
    }

    private Pair accept(MigratingGuest vm, InetSocketAddress port) throws Exception {
        // The network learns the guest's Ethernet address.
        vm.guest().send(vm.guest().ip(ADDRESS, GATEWAY, 253, 0));
        Socket host = closing(new Socket(port.getAddress(), port.getPort()));
        host.setSoTimeout(WAIT_MILLIS);
        TestGuest.Ip syn = vm.guest().awaitIp(6, p -> (p.u16(12) & 0x3f) == TcpHeader.SYN);
        GuestTcp tcp = new GuestTcp(vm.guest(), ADDRESS, syn.u16(2), GATEWAY, syn.u16(0));
        tcp.accept(syn);
        return new Pair(tcp, host);
    }

    private static InetSocketAddress published(MigratingGuest vm) {
        return vm.network().published().getFirst().host();
    }

    private static <T> FutureTask<T> background(Callable<T> task) {
        FutureTask<T> future = new FutureTask<>(task);
        Thread.ofPlatform().daemon().start(future);
        return future;
    }

    /** Migrates ten times, and fails to migrate in between. */
    private static FutureTask<Boolean> keepMigrating(MigratingGuest vm) {
        return background(() -> {
            for (int i = 0; i < 10; i++) {
                vm.migrate();
                vm.failToMigrate();
            }
            return true;
        });
    }

    private static byte[] number(int n) {
        return ByteBuffer.allocate(4).putInt(n).array();
    }

    private static DatagramPacket receive(DatagramSocket socket) throws IOException {
        DatagramPacket packet = new DatagramPacket(new byte[8000], 8000);
        socket.setSoTimeout(WAIT_MILLIS);
        socket.receive(packet);
        return packet;
    }

    @Test
    void stream_overManyMigrations_arrivesWhole() throws Exception {
        MigratingGuest vm = vm();
        vm.guest().offloads(Offloads.ALL);
        Pair pair = connect(vm.guest());
        var _ =
                background(
                        () -> pair.host.getInputStream().transferTo(pair.host.getOutputStream()));
        FutureTask<Boolean> migrations = keepMigrating(vm);
        Random random = new Random(1);
        byte[] chunk = new byte[30_000];
        do {
            random.nextBytes(chunk);
            pair.guest.received.reset();
            pair.guest.write(chunk);
            pair.guest.pump(() -> pair.guest.received.size() >= chunk.length || pair.guest.reset);
            assertThat(pair.guest.received.toByteArray()).isEqualTo(chunk);
        } while (!migrations.isDone());
        assertThat(migrations.get()).isTrue();
        assertThat(vm.warnings).isEmpty();
    }

    /** Nothing retransmits a datagram, so this shows that the relay itself loses none. */
    @Test
    void datagrams_overManyMigrations_arriveOnceAndInOrder() throws Exception {
        MigratingGuest vm = vm();
        DatagramSocket echo = closing(new DatagramSocket(0, LOOPBACK));
        vm.guest().udp(ADDRESS, 5000, GATEWAY, echo.getLocalPort(), number(-1));
        echo.connect(receive(echo).getSocketAddress());
        var _ =
                background(() -> {
                    while (true) {
                        echo.send(receive(echo));
                    }
                });
        FutureTask<Boolean> migrations = keepMigrating(vm);
        int sent = 0;
        for (int received = 0; received < sent || !migrations.isDone(); received++) {
            while (sent < received + 32 && (sent == received || !migrations.isDone())) {
                vm.guest().udp(ADDRESS, 5000, GATEWAY, echo.getLocalPort(), number(sent++));
            }
            assertThat(vm.guest().awaitIp(17).data().getInt(8)).isEqualTo(received);
        }
        assertThat(migrations.get()).isTrue();
    }

    @Test
    void fragmentedDatagram_afterMigration_keepsItsSocket() throws Exception {
        MigratingGuest vm = vm();
        DatagramSocket host = closing(new DatagramSocket(0, LOOPBACK));
        vm.guest().udp(ADDRESS, 5000, GATEWAY, host.getLocalPort(), number(1));
        int before = receive(host).getPort();
        vm.migrate();

        vm.guest().udp(ADDRESS, 5000, GATEWAY, host.getLocalPort(), new byte[5000]);

        DatagramPacket packet = receive(host);
        assertThat(packet.getLength()).isEqualTo(5000);
        assertThat(packet.getPort()).isEqualTo(before);
    }

    @Test
    void anchors_eachEndsWithItsOwnLastConnection() throws Exception {
        MigratingGuest vm = vm();
        Pair first = connect(vm.guest());
        Anchor older = vm.migrate();
        Pair second = connect(vm.guest());
        assertThat(vm.network().network().statistics().connections()).isOne();
        Anchor newer = vm.migrate();
        first.exchange();
        second.exchange();
        await().until(() -> older.flows().get() == 1 && newer.flows().get() == 1);

        second.finish();
        newer.awaitEnd();
        first.exchange();
        first.finish();
        older.awaitEnd();
    }

    @Test
    void noConnection_noAnchor() throws Exception {
        MigratingGuest vm = vm("80");

        Anchor anchor = vm.migrate();

        anchor.awaitEnd();
        assertThat(anchor.flows()).hasValue(0);
        accept(vm, published(vm)).exchange();
    }

    @Test
    void severalInterfaces_keepTheirConnections() throws Exception {
        UserNetworkOptions options = TestGuest.options("user,host-access");
        MigratingGuest vm =
                closing(
                        new MigratingGuest(
                                options,
                                List.of(new UserNetwork(options), new UserNetwork(options))));
        Pair first = connect(vm.guests.get(0));
        Pair second = connect(vm.guests.get(1));
        Anchor anchor = vm.migrate();
        vm.migrate();

        first.exchange();
        first.finish();
        second.exchange();
        second.finish();

        anchor.awaitEnd();
    }

    @Test
    void linger_over_resetsBothEnds() throws Exception {
        MigratingGuest vm = vm();
        vm.linger = Duration.ZERO;
        Pair pair = connect(vm.guest());

        vm.migrate().awaitEnd();

        pair.guest.pump(() -> pair.guest.reset);
        pair.assertHostIsReset();
    }

    @Test
    void anchor_dies_guestReceivesAResetWithTheExpectedNumber() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        Anchor anchor = vm.migrate();
        pair.exchange();
        vm.migrate();
        pair.exchange();

        anchor.source().close();

        TestGuest.Ip reset = vm.guest().awaitIp(6, p -> (p.u16(12) & TcpHeader.RST) != 0);
        assertThat(reset.data().getInt(4)).isEqualTo(pair.guest.peerNext);
        connect(vm.guest()).exchange();
    }

    @Test
    void anchor_unreachableFromTheTarget_resetsAndWarns() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        vm.migrate();
        vm.transport.unreachable = vm.transport.anchors.getFirst();

        vm.migrate();

        pair.guest.pump(() -> pair.guest.reset);
        assertThat(vm.warnings).singleElement().asString().contains("1 of the VM's connections");
    }

    @Test
    void vm_ends_anchorEndsAndResetsThePeer() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        Anchor anchor = vm.migrate();
        pair.exchange();

        vm.end();

        anchor.awaitEnd();
        pair.assertHostIsReset();
    }

    @Test
    void snapshot_afterMigration_listsAnchoredConnections_andRestoreEndsTheAnchor()
            throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        Anchor anchor = vm.migrate();
        pair.exchange();

        UserNetworkState state = vm.network().state();
        assertThat(state.connections())
                .singleElement()
                .extracting(UserConnectionState::sequence)
                .isEqualTo(pair.guest.peerNext);
        vm.network().restore(state);

        anchor.awaitEnd();
    }

    @Test
    void failedMigration_leavesConnectionsAndPortsAsTheyWere() throws Exception {
        MigratingGuest vm = vm("80");
        InetSocketAddress port = published(vm);
        Pair pair = accept(vm, port);

        vm.failToMigrate();
        MigratingGuest.Migration early = vm.new Migration();
        early.preCopy();
        early.cancel();

        pair.exchange();
        accept(vm, port).exchange();
        assertThat(vm.network().network().statistics().connections()).isEqualTo(2);
    }

    @Test
    void publishedPort_keepsItsNumberAndConnections_andNewClientsNeedNoAnchor() throws Exception {
        MigratingGuest vm = vm("80");
        InetSocketAddress port = published(vm);
        Pair old = accept(vm, port);
        UserNetwork first = vm.network().network();
        Anchor anchor = vm.migrate();
        old.exchange();
        await().until(() -> first.published().isEmpty());

        assertThat(published(vm)).isEqualTo(port);
        Pair fresh = accept(vm, port);
        old.finish();
        anchor.awaitEnd();
        fresh.exchange();
    }

    @Test
    void publishedPort_duringMigrations_refusesAndResetsNoClient() throws Exception {
        MigratingGuest vm = vm("80");
        InetSocketAddress port = published(vm);
        AtomicBoolean done = new AtomicBoolean();
        FutureTask<Boolean> migrations =
                background(() -> {
                    try {
                        for (int i = 0; i < 3; i++) {
                            vm.migrate().awaitEnd();
                        }
                        return true;
                    } finally {
                        done.set(true);
                    }
                });
        while (!done.get()) {
            Pair pair = accept(vm, port);
            pair.exchange();
            pair.finish();
        }
        assertThat(migrations.get()).isTrue();
        assertThat(vm.warnings).isEmpty();
    }

    @Test
    void publishedUdpPort_servesKnownAndNewClients() throws Exception {
        MigratingGuest vm = vm("53/udp");
        InetSocketAddress port = published(vm);
        DatagramSocket known = closing(new DatagramSocket(0, LOOPBACK));
        // The network learns the guest's Ethernet address.
        connect(vm.guest()).finish();
        echoThroughGuest(vm, known, port);
        UserNetwork first = vm.network().network();
        vm.migrate();
        await().until(() -> first.published().isEmpty());

        echoThroughGuest(vm, known, port);
        assertThat(vm.network().network().statistics().udpFlows()).isZero();
        // The source's socket may still get a datagram until its selector has released it.
        DatagramSocket fresh = closing(new DatagramSocket(0, LOOPBACK));
        await("a flow at the target")
                .until(() -> {
                    boolean arrived = vm.network().network().statistics().udpFlows() != 0;
                    if (!arrived) {
                        fresh.send(new DatagramPacket(number(7), 4, port));
                    }
                    return arrived;
                });
        echoThroughGuest(vm, fresh, port);
    }

    private static void echoThroughGuest(
            MigratingGuest vm, DatagramSocket client, InetSocketAddress port) throws Exception {
        client.send(new DatagramPacket(number(7), 4, port));
        TestGuest.Ip request = vm.guest().awaitIp(17);
        vm.guest().udp(ADDRESS, 53, GATEWAY, request.u16(0), number(8));
        assertThat(receive(client).getSocketAddress()).isEqualTo(port);
    }

    @Test
    void accessPolicy_afterMigration_stillRefuses() throws Exception {
        MigratingGuest vm = closing(new MigratingGuest(TestGuest.options("user")));
        int port = closing(new DatagramSocket(0, LOOPBACK)).getLocalPort();
        vm.migrate();

        vm.guest().udp(ADDRESS, 5000, GATEWAY, port, number(1));

        assertThat(vm.guest().awaitIp(1).u16(0)).as("unreachable: prohibited").isEqualTo(0x030d);
    }

    @Test
    void port_inUseAtTheTarget_failsBeforeTheDowntime() throws Exception {
        MigratingGuest vm = vm();
        int taken = closing(new ServerSocket(0, 1, LOOPBACK)).getLocalPort();
        vm.options = TestGuest.options("user,host-access", taken + ":80");
        MigratingGuest.Migration migration = vm.new Migration();

        assertThatThrownBy(migration::preCopy).hasMessageContaining("cannot publish port " + taken);

        migration.cancel();
        connect(vm.guest()).exchange();
    }

    @Test
    void pausedGuest_receivesEverythingAfterwards() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        vm.migrate();
        byte[] data = new byte[1 << 20];
        new Random(2).nextBytes(data);
        vm.pause(true);
        var _ =
                background(() -> {
                    pair.host.getOutputStream().write(data);
                    return true;
                });
        Thread.sleep(100);

        vm.migrate();

        pair.guest.pump(() -> pair.guest.received.size() == data.length || pair.guest.reset);
        assertThat(pair.guest.received.toByteArray()).isEqualTo(data);
    }

    @Test
    void namedNetwork_keepsAddressNamesAndLimits_andLosesNoDatagram(@TempDir Path folder)
            throws Exception {
        Subnet subnet = Subnet.parse("10.89.0.0/24");
        NamedNetwork network =
                new NamedNetwork(
                        "net", folder.resolve("n/1"), subnet, subnet.base() + 1, true, List.of());
        UserNetworkOptions options = TestGuest.options("user");
        Endpoint own = Endpoint.join(network, "10.89.0.7", List.of("db"));
        Endpoint other = Endpoint.join(network, "10.89.0.8", List.of("app"));
        MigratingGuest vm =
                closing(
                        new MigratingGuest(
                                options, List.of(new UserNetwork(options, own, new Endpoints()))));
        vm.named = network;
        TestGuest peer =
                closing(new TestGuest(new UserNetwork(options, other, new Endpoints()), 1));
        IpAddress db = IpAddress.parse("10.89.0.7");
        IpAddress app = IpAddress.parse("10.89.0.8");
        await().until(() -> own.reaches(app.v4()) && other.reaches(db.v4()));
        IpAddress gateway = IpAddress.v4(network.gateway());
        vm.guest().udp(db, 1, gateway, 9, number(0));
        peer.udp(app, 1, gateway, 9, number(0));
        GuestAddressing before = vm.network().network().migration().addressing();

        FutureTask<Boolean> migrations =
                background(() -> {
                    vm.failToMigrate();
                    vm.migrate();
                    return true;
                });
        for (int i = 0; !migrations.isDone() || i % 100 != 99; i++) {
            peer.udp(app, 6000, db, 7000, number(i));
            assertThat(vm.guest().awaitIp(17).data().getInt(8)).isEqualTo(i);
            vm.guest().udp(db, 7000, app, 6000, number(i));
            assertThat(peer.awaitIp(17).data().getInt(8)).isEqualTo(i);
        }

        assertThat(migrations.get()).isTrue();
        assertThat(other.lookUp("db")).containsExactly(db.v4());
        assertThat(before.restricted()).isTrue();
        assertThat(vm.network().network().migration().addressing()).isEqualTo(before);
    }

    // ---- invalid input

    private static byte[] frame(int type, long... numbers) {
        ByteBuffer frame = ByteBuffer.allocate(5 + 8 * numbers.length);
        frame.put((byte) type).putInt(8 * numbers.length);
        for (long each : numbers) {
            frame.putLong(each);
        }
        return frame.array();
    }

    @Test
    void invalidRelayFrames_endOnlyTheirOwnConnection() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        vm.migrate();
        pair.exchange();
        InetSocketAddress anchor = vm.transport.anchors.getFirst();
        byte[] hello = frame(0, 1, 0);
        List<List<byte[]>> cases =
                List.of(
                        List.of(frame(0, 2, 0)),
                        List.of(frame(0, 1, 9)),
                        List.of(frame(0, 1, -1)),
                        List.of(frame(0)),
                        List.of(frame(99)),
                        List.of(new byte[] {6, 0x7f, -1, -1, -1}),
                        List.of(hello, hello),
                        List.of(hello, frame(2, Long.MAX_VALUE, 0)),
                        List.of(hello, frame(2, -1, 0)),
                        List.of(hello, frame(2)),
                        List.of(hello, frame(5, 1)),
                        List.of(hello, frame(6, 1, 2, 3, 4)),
                        List.of(hello, frame(7)));

        for (List<byte[]> frames : cases) {
            try (Socket socket = new Socket(anchor.getAddress(), anchor.getPort())) {
                for (byte[] frame : frames) {
                    socket.getOutputStream().write(frame);
                }
                assertThat(socket.getInputStream().readAllBytes().length).isLessThan(100);
            }
        }

        pair.exchange();
    }

    @Test
    void damagedHandOver_isRefusedOrHarmless() throws Exception {
        MigratingGuest vm = vm();
        Pair pair = connect(vm.guest());
        MigratingGuest.Migration migration = vm.new Migration();
        migration.preCopy();
        byte[] valid = migration.source.rehearse();
        Random random = new Random(3);
        int refused = 0;
        for (int i = 0; i < 2000; i++) {
            byte[] damaged = valid.clone();
            damaged[random.nextInt(damaged.length)] = (byte) random.nextInt();
            try {
                migration.target.paused(damaged);
            } catch (IOException e) {
                refused++;
            }
        }
        migration.cancel();

        assertThat(refused).isPositive();
        pair.exchange();
    }

    @Test
    void randomGuestFrames_disturbNoAnchoredConnection() throws Exception {
        MigratingGuest vm =
                closing(new MigratingGuest(TestGuest.options("user,restrict,ipv6=off", "80")));
        Pair pair = accept(vm, published(vm));
        vm.migrate();
        Random random = new Random(4);
        for (int i = 0; i < 5000; i++) {
            ByteBuffer frame = vm.guest().ip(ADDRESS, GATEWAY, i % 2 == 0 ? 6 : 17, 24);
            for (int n = 0; n < 3; n++) {
                frame.put(24 + random.nextInt(frame.limit() - 24), (byte) random.nextInt());
            }
            vm.guest().send(frame.limit(random.nextInt(frame.limit() + 1)));
        }

        pair.exchange();
    }
}
