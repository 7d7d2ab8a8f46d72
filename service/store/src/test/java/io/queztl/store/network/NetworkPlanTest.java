package io.queztl.store.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.ExtraAddresses;
import io.queztl.devices.net.Subnet;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member's networks, from a plan in version 1 of its format. */
class NetworkPlanTest {
    private static final String VM = "c".repeat(64);
    private static final String PLAN =
            """
            {"version":1,"cluster":"c1","index":7,"self":"n2","timeScale":1.0,
             "nodes":{"n2":{"address":{"host":"127.0.0.2","port":7450},"fingerprint":"ff","slot":1}},
             "networks":[{"id":"%s","name":"lab","created":"2026-01-01T00:00:00Z",
               "subnet":"10.92.0.0/24","gateway":"10.92.0.1","internal":false,"labels":{},"scope":"cluster"}],
             "vms":{"%s":{"addresses":{"lab":"10.92.0.136"},
               "ports":[{"address":"0.0.0.0","port":8080,"guestPort":80,"udp":false}]}}}
            """
                    .formatted("a".repeat(64), VM);

    @TempDir Path temporary = Path.of("");

    private Home home() {
        return new Home(
                Map.of(
                        "XDG_DATA_HOME",
                        temporary + "/data",
                        "XDG_RUNTIME_DIR",
                        temporary.toString()));
    }

    @BeforeEach
    void join() throws IOException {
        new MemberFile(
                        MemberFile.VERSION,
                        "c1",
                        "n2",
                        new NodeAddress("127.0.0.2", 7450),
                        Secret.of("key"))
                .write(home());
        DataFolder.createPrivate(DataFolder.of(home()).resolve("networks"));
        Files.writeString(NetworkPlan.file(home()), PLAN);
    }

    @Test
    void vms_getTheirReservedAddress_orOneOfTheNodesBlock() throws IOException {
        NetworkJoiner local = new NetworkJoiner(home(), null);
        try (Endpoint other = local.join("lab", null, List.of(), ExtraAddresses.NONE);
                Endpoint reserved =
                        new NetworkJoiner(home(), VM)
                                .join("lab", null, List.of(), ExtraAddresses.NONE)) {
            assertThat(Subnet.text(other.self().address())).isEqualTo("10.92.0.137");
            assertThat(Subnet.text(reserved.self().address())).isEqualTo("10.92.0.136");
        }
        for (String address : List.of("10.92.0.2", "10.92.0.136")) {
            assertThatThrownBy(() -> local.join("lab", address, List.of(), ExtraAddresses.NONE))
                    .hasMessageContaining("a free address in 10.92.0.136/29");
        }
    }

    @Test
    void wildcardPort_isBoundOnTheOwnAddress_onlyByANodeOnLoopback() throws IOException {
        NetworkPlan plan = Objects.requireNonNull(NetworkPlan.read(home()));
        Reservation.Port port = plan.vms().getOrDefault(VM, Reservation.NONE).ports().getFirst();
        assertThat(port.boundBy(new NodeAddress("127.0.0.2", 7450)).host())
                .isEqualTo(new InetSocketAddress("127.0.0.2", 8080));
        assertThat(port.boundBy(new NodeAddress("192.0.2.7", 7450)).host())
                .isEqualTo(new InetSocketAddress("0.0.0.0", 8080));
    }

    @Test
    void group_hasItsMembers_andItsLoopbackPortIsBoundByEveryNode() throws IOException {
        assertThat(new NetworkJoiner(home(), VM).isBalanced()).isFalse();
        String groups =
                """
                "groups":{"g":{"name":"web","members":{"%s":"starting"},"networking":{"addresses":{},
                  "ports":[{"address":"127.0.0.1","port":80,"guestPort":80,"udp":false}]}}},"vms"\
                """
                        .formatted(VM);
        Files.writeString(NetworkPlan.file(home()), PLAN.replace("\"vms\"", groups));
        assertThat(new NetworkJoiner(home(), VM).isBalanced()).isTrue();

        NetworkPlan plan = Objects.requireNonNull(NetworkPlan.read(home()));
        Reservation web = Objects.requireNonNull(plan.groups().get("g")).networking();
        assertThat(bound(web, "a", "192.0.2.1", "192.0.2.2")).containsExactly("127.0.0.1");
        assertThat(bound(web, "b", "192.0.2.1", "192.0.2.2")).containsExactly("127.0.0.1");
        assertThat(bound(web, "a", "127.0.0.2", "127.0.0.3"))
                .containsExactly("127.0.0.2", "127.0.0.1");
        assertThat(bound(web, "b", "127.0.0.2", "127.0.0.3")).containsExactly("127.0.0.3");
        assertThat(bound(web, "a", "127.0.0.2", "127.0.0.1")).containsExactly("127.0.0.2");
    }

    private static List<String> bound(Reservation group, String self, String a, String b) {
        return group
                .boundBy(self, Map.of("a", new NodeAddress(a, 7450), "b", new NodeAddress(b, 7450)))
                .stream()
                .map(port -> port.host().getHostString())
                .toList();
    }

    @Test
    void localNetworks_doNotCollideWithTheClusters_norDeleteThem() {
        NetworkStore store = NetworkStore.of(home());
        assertThatThrownBy(() -> store.create(NetworkRequest.named("lab")))
                .hasMessageContaining("already exists");
        assertThatThrownBy(() ->
                        store.create(
                                new NetworkRequest("own", "10.92.0.0/16", null, false, Map.of())))
                .hasMessageContaining("overlaps network 'lab'");
        assertThatThrownBy(() -> store.remove(store.get("aaaa")))
                .hasMessageContaining("belongs to the cluster");
        store.create(NetworkRequest.named("own"));
        assertThat(store.list()).extracting(NetworkInfo::scope).containsExactly("cluster", null);
    }

    @Test
    void nodeHasLeft_keepsTheNetworksAsLocalOnes() throws IOException {
        MemberFile.delete(home());
        assertThat(NetworkStore.of(home()).get("lab").spansCluster()).isFalse();
        assertThat(NetworkPlan.file(home())).doesNotExist();
        assertThat(new NetworkJoiner(home(), VM).clusterPorts()).isEmpty();
    }

    @Test
    void blocks_areDisjoint_andInTheUpperHalf() {
        Subnet large = Subnet.parse("10.92.8.0/21");
        assertThat(AddressBlocks.ofCluster(large)).hasToString("10.92.8.0/22");
        assertThat(AddressBlocks.ofNode(large, 0)).hasToString("10.92.12.0/27");
        assertThat(AddressBlocks.ofNode(large, 31)).hasToString("10.92.15.224/27");
        assertThat(AddressBlocks.ofNode(large, 32)).isNull();
        assertThat(AddressBlocks.ofNode(Subnet.parse("10.1.0.0/24"), 16)).isNull();
        assertThat(AddressBlocks.ofNode(Subnet.parse("10.1.0.0/26"), 0)).isNull();
    }
}
