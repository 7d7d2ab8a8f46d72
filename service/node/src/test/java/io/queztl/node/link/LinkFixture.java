package io.queztl.node.link;

import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.tls.Identity;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.limits.Ports;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.Reservation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Three nodes in one JVM, whose links a test starts. Nodes are counted from 0. */
@Timeout(120)
abstract class LinkFixture {
    static final NetworkInfo LAB = network("a", "lab", "10.92.0");
    static final NetworkInfo OTHER = network("b", "other", "10.92.8");

    @TempDir Path temporary = Path.of("");
    final List<Identity> keys = new ArrayList<>();
    final Map<String, NetworkPlan.Node> nodes = new HashMap<>();
    final Map<String, Reservation> vms = new HashMap<>();
    final Map<String, NetworkPlan.Group> groups = new HashMap<>();
    final Map<Integer, Link> links = new HashMap<>();
    final List<String> log = new CopyOnWriteArrayList<>();
    long index = 1;
    double timeScale = 5;
    private final List<Endpoint> endpoints = new ArrayList<>();

    private static NetworkInfo network(String digit, String name, String prefix) {
        return new NetworkInfo(
                digit.repeat(64),
                name,
                Instant.EPOCH,
                prefix + ".0/24",
                prefix + ".1",
                false,
                Map.of(),
                NetworkInfo.CLUSTER,
                null);
    }

    @BeforeEach
    final void createNodes() throws IOException {
        for (int i = 0; i < 3; i++) {
            keys.add(Identity.generate());
            Files.createDirectory(temporary.resolve(name(i)));
            nodes.put(
                    name(i),
                    new NetworkPlan.Node(
                            new NodeAddress(host(i), Ports.reserve() - 2),
                            keys.get(i).fingerprint(),
                            i));
        }
    }

    @AfterEach
    final void closeAll() {
        endpoints.forEach(Endpoint::close);
        links.values().forEach(Link::close);
    }

    static String name(int node) {
        return "n" + node;
    }

    static String host(int node) {
        return "127.0.0." + (11 + node);
    }

    final NetworkPlan.Node node(int node) {
        return Objects.requireNonNull(nodes.get(name(node)));
    }

    final NetworkFolders folders(int node) {
        return new NetworkFolders(temporary.resolve(name(node)).resolve("networks"));
    }

    /** Starts the links of nodes unless they run, and gives them the current plan. */
    final void apply(int... which) {
        for (int node : which) {
            links.computeIfAbsent(node, any -> new Link(keys.get(node), folders(node), log::add))
                    .apply(
                            new NetworkPlan(
                                    "test",
                                    index,
                                    name(node),
                                    timeScale,
                                    nodes,
                                    List.of(LAB, OTHER),
                                    vms,
                                    groups));
        }
    }

    final void stop(int node) {
        Objects.requireNonNull(links.remove(node)).close();
    }

    final NamedNetwork place(int node, NetworkInfo network) {
        return folders(node).place(network, List.of());
    }

    final FakeGuest guest(Endpoint endpoint, int inside) {
        endpoints.add(endpoint);
        return new FakeGuest(endpoint, inside);
    }

    /** Starts a guest with the last number of its address. */
    final FakeGuest join(int node, NetworkInfo network, int number, String... names)
            throws IOException {
        String address = network.gateway().replaceFirst("1$", String.valueOf(number));
        Endpoint endpoint = Endpoint.join(place(node, network), address, List.of(names));
        return guest(endpoint, endpoint.self().address());
    }

    /** Waits until a datagram of one guest reaches another, and discards those that were sent. */
    final void awaitRoute(FakeGuest from, FakeGuest to) throws Exception {
        maintainUntil(() -> {
            from.send(to.address(), "probe");
            return !to.received.isEmpty();
        });
        from.send(to.address(), "last probe");
        while (!to.text().equals("last probe")) {}
    }

    /** Waits for a condition, and maintains the links whenever it does not hold yet. */
    final void maintainUntil(Callable<Boolean> condition) {
        await().pollInterval(Duration.ofMillis(5))
                .until(() -> {
                    if (condition.call()) {
                        return true;
                    }
                    links.values().forEach(Link::maintain);
                    return false;
                });
    }
}
