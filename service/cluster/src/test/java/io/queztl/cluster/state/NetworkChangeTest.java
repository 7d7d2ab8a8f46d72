package io.queztl.cluster.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.cluster.state.NetworkChange.Address;
import io.queztl.cluster.state.NetworkChange.CreateNetwork;
import io.queztl.cluster.state.NetworkChange.ReleaseAddress;
import io.queztl.cluster.state.NetworkChange.RemoveNetwork;
import io.queztl.cluster.state.NetworkChange.ReserveNetworking;
import io.queztl.cluster.state.NetworkChange.TidyNetworks;
import io.queztl.store.network.NetworkSettings;
import io.queztl.store.network.Reservation;
import io.queztl.store.network.Reservation.Port;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class NetworkChangeTest {
    private ClusterState state = ClusterState.EMPTY;

    @BeforeEach
    void addNodesAndVms() {
        List.of("n2", "n1").forEach(this::addNode);
        for (String id : List.of("a", "b", "c")) {
            state = state.withVm(id, new VmRecord(id, "vm-" + id, "n1", 0, 1, 1, "{}", null));
        }
    }

    private void addNode(String name) {
        state = state.withMember(name, new Member(name, new NodeAddress(name, 7450), name, false));
    }

    private NetworkInfo create(String name, String subnet) {
        NetworkInfo network =
                NetworkSettings.of(
                        new NetworkRequest(name, subnet, null, false, Map.of()), List.of(), true);
        state = new CreateNetwork(network).apply(state);
        return network;
    }

    private @Nullable String reserve(String vm, @Nullable String address) {
        state =
                new ReserveNetworking(vm, List.of(new Address("lab", address)), List.of())
                        .apply(state);
        return state.networks().reservation(vm).addresses().get("lab");
    }

    private void publish(String vm, @Nullable String node, int port, boolean udp) {
        Port request = new Port(node, node == null ? "0.0.0.0" : "127.0.0.1", port, 80, udp);
        state = new ReserveNetworking(vm, List.of(), List.of(request)).apply(state);
    }

    @Test
    void networkThatOlderNodesCannotServe_needsANewerStateVersion() {
        assertThat(new CreateNetwork(create("lab", "10.5.0.0/16")).version()).isOne();
        assertThat(new CreateNetwork(create("my lab", "10.6.0.0/16")).version()).isEqualTo(3);
        NetworkRequest dual =
                new NetworkRequest(
                        "dual",
                        null,
                        null,
                        false,
                        Map.of(),
                        null,
                        new Ipv6Settings(null, null, null));
        assertThat(new CreateNetwork(NetworkSettings.of(dual, List.of(), true)).version())
                .isEqualTo(3);
    }

    @Test
    void networks_haveUniqueNamesAndSubnets() {
        create("lab", "10.5.0.0/16");
        assertThatThrownBy(() -> create("lab", "10.6.0.0/24"))
                .hasMessageContaining("already exists");
        assertThatThrownBy(() -> create("other", "10.5.1.0/24"))
                .hasMessageContaining("overlaps network 'lab'");
        assertThatThrownBy(() -> create("other", "10.91.0.0/16"))
                .hasMessageContaining("published ports");
    }

    @Test
    void addresses_areUnique_stable_andFreeOnceTheirVmIsGone() {
        create("lab", "10.5.0.0/24");
        assertThat(reserve("a", null)).isEqualTo("10.5.0.2");
        assertThat(reserve("b", null)).isEqualTo("10.5.0.3");
        assertThat(reserve("a", null)).isEqualTo("10.5.0.2");
        assertThatThrownBy(() -> reserve("c", "10.5.0.3"))
                .hasMessageContaining("VM 'vm-b' has the address");
        assertThatThrownBy(() -> reserve("c", "10.5.0.1")).hasMessageContaining("not available");
        assertThatThrownBy(() -> reserve("unknown", null))
                .hasMessageContaining("not in the cluster");
        state = state.withVm("a", null);
        assertThat(reserve("c", null)).isEqualTo("10.5.0.2");
        state = new ReleaseAddress("b", "lab").apply(state);
        assertThat(state.networks().vms()).containsOnlyKeys("c");
    }

    @Test
    void fullSubnet_isRefused() {
        create("lab", "10.5.0.0/30");
        assertThat(reserve("a", null)).isEqualTo("10.5.0.2");
        assertThatThrownBy(() -> reserve("b", null))
                .hasMessageContaining("all addresses in 10.5.0.0/30 are reserved");
    }

    @Test
    void removedNetwork_takesItsAddresses_butNotASuccessorOfItsName() {
        NetworkInfo first = create("lab", "10.5.0.0/24");
        reserve("a", null);
        state = new RemoveNetwork("lab", first.id()).apply(state);
        create("lab", "10.6.0.0/24");
        assertThat(state.networks().reservation("a")).isEqualTo(Reservation.NONE);
        assertThatThrownBy(() -> new RemoveNetwork("lab", first.id()).apply(state))
                .hasMessageContaining("no network");
    }

    @Test
    void ports_conflictWhereOneNodeWouldBindBoth() {
        publish("a", "n1", 8080, false);
        publish("a", "n1", 8080, false);
        publish("b", "n2", 8080, false);
        publish("b", null, 8080, true);
        assertThatThrownBy(() -> publish("c", "n2", 8080, false))
                .hasMessageContaining("VM 'vm-b' has it");
        assertThatThrownBy(() -> publish("c", null, 8080, false))
                .hasMessageContaining("VM 'vm-a' has it");
        assertThatThrownBy(() -> publish("c", "n1", 8080, true))
                .hasMessageContaining("VM 'vm-b' has it");
        assertThat(state.networks().reservation("a").ports()).hasSize(1);
    }

    private Reservation addGroup(String name, Reservation networking) {
        Group.Revision revision = new Group.Revision(1, "{}", "image", "digest", "n1");
        state =
                new GroupChange.CreateGroup(
                                Group.of(name, name, GroupPolicy.DEFAULT, networking, revision))
                        .apply(state);
        return networking;
    }

    private static Reservation everywhere(int port) {
        return new Reservation(Map.of(), List.of(new Port(null, "127.0.0.1", port, 80, false)));
    }

    @Test
    void portOfAGroup_isRefusedToVmsAndOtherGroups_andTheOtherWayRound() {
        addGroup("web", everywhere(8080));
        publish("a", "n2", 9090, false);
        assertThatThrownBy(() -> publish("b", "n1", 8080, false))
                .hasMessageContaining("port 8080: group 'web' has it");
        assertThatThrownBy(() -> addGroup("api", everywhere(8080)))
                .hasMessageContaining("port 8080: group 'web' has it");
        assertThatThrownBy(() -> addGroup("api", everywhere(9090)))
                .hasMessageContaining("port 9090: VM 'vm-a' has it");
    }

    @Test
    void addressOfAGroup_isItsOwn_andKeepsTheNetwork() {
        NetworkInfo lab = create("lab", "10.5.0.0/24");
        Reservation web =
                addGroup(
                        "web",
                        Networks.forGroup(
                                state, "web", List.of(new Address("lab", null)), List.of()));
        assertThatThrownBy(() -> reserve("a", web.addresses().get("lab")))
                .hasMessageContaining("group 'web' has the address");
        assertThatThrownBy(() -> addGroup("api", web))
                .hasMessageContaining("group 'web' has the address");
        assertThatThrownBy(() -> new RemoveNetwork("lab", lab.id()).apply(state))
                .hasMessageContaining("group 'web' uses it");
    }

    @Test
    void slots_stayWithTheirNodes_andANodeTakesItsPortsAlong() {
        publish("a", "n1", 8080, false);
        assertThat(state.networks().slots()).isEqualTo(Map.of("n1", 0, "n2", 1));
        state = state.withMember("n1", null);
        List.of("n0", "n3").forEach(this::addNode);
        state = new TidyNetworks().apply(state);
        assertThat(state.networks().slots()).isEqualTo(Map.of("n0", 0, "n2", 1, "n3", 2));
        assertThat(state.networks().vms()).isEmpty();
    }
}
