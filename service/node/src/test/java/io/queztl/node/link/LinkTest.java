package io.queztl.node.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.Uplink;
import io.queztl.store.network.NetworkPlan;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;

/** Packets and names between the guests of several nodes. */
class LinkTest extends LinkFixture {
    @Test
    void guestsOfTwoNodes_findEachOtherByName_andKeepOffloads() throws Exception {
        FakeGuest web = join(0, LAB, 2, "web", "www");
        apply(0, 1);
        FakeGuest client = join(1, LAB, 3, "client");
        awaitRoute(client, web);
        assertThat(client.endpoint.lookUp("www.lab")).containsExactly(web.address());
        assertThat(web.endpoint.nameOf(IpAddress.v4(client.address()))).isEqualTo("client.lab");
        assertThat(RollCall.of(place(0, LAB).folder())).containsExactly(web.endpoint.self());

        ByteBuffer large =
                FakeGuest.segment(client.address(), web.address(), 80, 1, 1, 16, new byte[60_000]);
        client.send(large.duplicate());
        ByteBuffer got = web.received.take();
        assertThat(got.slice(0, 10)).isEqualTo(large.slice(0, 10));
        assertThat(got.position(FakeGuest.IP)).isEqualTo(large.position(FakeGuest.IP));

        web.endpoint.rename("web", "shop");
        maintainUntil(() -> !client.endpoint.lookUp("shop").isEmpty());
        assertThat(client.endpoint.lookUp("web")).isEmpty();
        web.endpoint.close();
        maintainUntil(() -> !client.endpoint.reaches(web.address()));
    }

    @Test
    void broadcast_reachesEachMemberOnce_andNoOtherNetwork() throws Exception {
        apply(0, 1, 2);
        FakeGuest sender = join(0, LAB, 2, "sender");
        FakeGuest[] members = {join(0, LAB, 3), join(1, LAB, 4), join(2, LAB, 5)};
        FakeGuest stranger = join(1, OTHER, 4);
        FakeGuest neighbour = join(0, OTHER, 2);
        for (FakeGuest each : members) {
            awaitRoute(sender, each);
        }
        awaitRoute(neighbour, stranger);

        sender.send(Subnet.address("10.92.0.255"), "all");
        sender.send(stranger.address(), "trespass");
        for (FakeGuest each : members) {
            sender.send(each.address(), "end");
            assertThat(each.text()).isEqualTo("all");
            assertThat(each.text()).isEqualTo("end");
        }
        neighbour.send(stranger.address(), "end");
        assertThat(stranger.text()).isEqualTo("end");
        assertThat(stranger.endpoint.lookUp("sender")).isEmpty();
        assertThat(sender.received).isEmpty();
    }

    @Test
    void captureBetweenNodes_showsNeitherDataNorNames() throws Exception {
        ByteArrayOutputStream capture = new ByteArrayOutputStream();
        NetworkPlan.Node real = node(1);
        apply(1); // first, or the relay could be given the link's port
        try (ServerSocket relay = new ServerSocket(0, 1, InetAddress.ofLiteral(host(1)))) {
            nodes.put(
                    name(1),
                    new NetworkPlan.Node(
                            new NodeAddress(host(1), relay.getLocalPort() - 2),
                            real.fingerprint(),
                            1));
            apply(0);
            try (Socket near = relay.accept();
                    Socket far = new Socket(host(1), real.address().link().getPort())) {
                Thread.startVirtualThread(() -> record(near, far, capture));
                Thread.startVirtualThread(() -> record(far, near, capture));
                FakeGuest one = join(0, LAB, 2, "confidential-one");
                FakeGuest two = join(1, LAB, 3, "confidential-two");
                awaitRoute(one, two);
                String secret = "confidential ".repeat(1000);
                one.send(two.address(), secret);
                assertThat(two.text()).isEqualTo(secret);
                two.send(one.address(), secret);
                assertThat(one.text()).isEqualTo(secret);
                assertThat(capture.toString(StandardCharsets.ISO_8859_1))
                        .hasSizeGreaterThan(2 * secret.length())
                        .doesNotContain("confidential");
            }
        }
    }

    private static void record(Socket from, Socket to, ByteArrayOutputStream capture) {
        byte[] buffer = new byte[1 << 16];
        try {
            for (int n; (n = from.getInputStream().read(buffer)) > 0; ) {
                capture.write(buffer, 0, n);
                to.getOutputStream().write(buffer, 0, n);
            }
        } catch (IOException e) {
            // The test is over.
        }
    }

    @Test
    void linkIsRestarted_membersStayKnownMeanwhile_andTrafficResumes() throws Exception {
        timeScale = 0.5;
        apply(0, 1);
        FakeGuest one = join(0, LAB, 2, "one");
        FakeGuest two = join(1, LAB, 3, "two");
        FakeGuest brief = join(1, LAB, 4, "brief");
        awaitRoute(one, two);
        awaitRoute(one, brief);

        stop(1);
        maintainUntil(() -> log.stream().anyMatch(line -> line.contains("node 'n1' is down")));
        brief.endpoint.close();
        // An address that is unknown would have its connections reset by the guest's gateway.
        assertThat(one.endpoint.lookUp("two")).containsExactly(two.address());
        assertThat(two.endpoint.reaches(one.address())).isTrue();

        apply(1);
        awaitRoute(one, two);
        awaitRoute(two, one);
        maintainUntil(() -> !one.endpoint.reaches(brief.address()));
        awaitRoute(one, two);
    }

    @Test
    void removedNode_isCutOffAtOnce() throws Exception {
        apply(0, 1);
        FakeGuest one = join(0, LAB, 2);
        FakeGuest two = join(1, LAB, 3);
        awaitRoute(one, two);
        nodes.remove(name(0));
        apply(1);
        maintainUntil(() -> !two.endpoint.reaches(one.address()));
        one.send(two.address(), "late");
        FakeGuest local = join(1, LAB, 4);
        maintainUntil(() -> local.endpoint.reaches(two.address()));
        local.send(two.address(), "end");
        assertThat(two.text()).isEqualTo("end");
    }

    @Test
    void linksThatOpenANetworkAtOnce_learnEachOthersClaims() throws Exception {
        Map<String, Uplink> started = new ConcurrentHashMap<>();
        List<Uplink> both = new ArrayList<>();
        for (int node = 0; node < 2; node++) {
            both.add(new Uplink(place(node, LAB), wire(name(node), name(1 - node), started)));
            both.getLast()
                    .addGateway(
                            new NetworkMember(Subnet.address("10.92.0.2") + node, List.of()),
                            packet -> {});
        }
        try (Uplink first = both.getFirst();
                Uplink second = both.getLast()) {
            started.put(name(0), first);
            first.start();
            started.put(name(1), second);
            second.start();
            assertThat(first.isVacant(Subnet.address("10.92.0.3"), -1)).isFalse();
            assertThat(second.isVacant(Subnet.address("10.92.0.2"), -1)).isFalse();
        }
    }

    /** Like a link, it drops what arrives for a network that has not started. */
    private static Uplink.Nodes wire(String from, String to, Map<String, Uplink> started) {
        return new Uplink.Nodes() {
            @Override
            public boolean send(String node, ByteBuffer packet, boolean urgent) {
                Uplink other = started.get(node);
                try {
                    if (other != null) {
                        other.received(from, packet);
                    }
                } catch (IOException e) {
                    throw new AssertionError(e);
                }
                return true;
            }

            @Override
            public void broadcast(ByteBuffer packet, boolean urgent) {
                send(to, packet, urgent);
            }
        };
    }

    @Test
    void queueForANode_isBounded_butTakesNotices() {
        FrameQueue queue = new FrameQueue();
        ByteBuffer packet = ByteBuffer.allocate(1 << 16);
        int queued = 0;
        while (queue.add(1, packet, false)) {
            queued += packet.capacity();
        }
        assertThat(queued).isBetween(FrameQueue.MAX_BYTES / 2, FrameQueue.MAX_BYTES);
        assertThat(queue.add(1, packet, true)).isTrue();
    }
}
