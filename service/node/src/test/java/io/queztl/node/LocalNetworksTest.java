package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.EndpointSettings;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalNetworksTest {
    private static final String SPEC = "{\"version\":1,\"devices\":[{\"kind\":\"agent\"}]}";

    @TempDir Path home = Path.of("");

    private static Membership in(String network) {
        return new Membership(network, List.of("www"), null);
    }

    private Home own() {
        return new Home(
                Map.of("XDG_DATA_HOME", home.toString(), "XDG_RUNTIME_DIR", home.toString()));
    }

    @Test
    void macAddressOrSysctl_givesAStoppedContainerAnInterface() throws IOException {
        Home own = own();
        String spec = "{\"version\":1,\"guest\":{\"kind\":\"image\",\"image\":\"alpine\"}}";
        StoredVm vm = VmStore.of(own).create(VmMetadata.now(Restart.NO), spec);
        NetworkService networks = new LocalNode(own).networks();
        List.of("a", "b", "c").forEach(name -> networks.create(NetworkRequest.named(name)));
        EndpointSettings settings =
                new EndpointSettings(null, List.of(), List.of("net.ipv4.conf.IFNAME.forwarding=1"));
        Membership tuned = new Membership("c", List.of(), null, Map.of(), settings);
        networks.connect(vm.id(), in("a"), null);
        networks.connect(vm.id(), in("b"), "02:00:00:00:00:07");
        networks.connect(vm.id(), tuned, null);
        VmSpec stored = VmSpecJson.read(vm.description(), own);
        assertThat(stored.devices(NetConfig.class))
                .map(card -> String.valueOf(card.mac()))
                .containsExactly("null", "02:00:00:00:00:07", "null");
        assertThat(stored.networks()).containsExactly(in("a"), in("b"), tuned);
    }

    @Test
    void vmsThatCannotBeRead_leaveNoNetworkOrVolumeUnused() throws IOException {
        Home own = own();
        LocalNode node = new LocalNode(own);
        StoredVm vm = node.store().create(VmMetadata.now(Restart.NO), SPEC);
        node.networks().create(NetworkRequest.named("a"));
        node.volumes().create("data", Map.of());
        assertThat(node.volumes().unused()).hasSize(1);

        Files.writeString(vm.description(), "");
        assertThat(node.volumes().unused()).isEmpty();
        node.volumes().removeUnused(List.of("data"), _ -> {});
        assertThat(node.volumes().find("data")).isNotNull();
        assertThat(node.networks().unused()).isEmpty();

        Path vms = DataFolder.of(own).resolve("vms");
        Files.move(vms, home.resolve("storage"));
        Files.createSymbolicLink(vms, home.resolve("unmounted"));
        assertThatThrownBy(node.volumes()::unused).hasMessageContaining("cannot list the VMs");
    }

    @Test
    void prune_holdsItsVolumes_beforeItReadsTheirUsers() throws IOException {
        Home own = own();
        VolumeService volumes = new LocalNode(own).volumes();
        List<String> names = List.of("a", "b", "running", "missing");
        names.subList(0, 3).forEach(name -> volumes.create(name, Map.of()));
        List<String> removed = new ArrayList<>();
        try (LockFile _ = VolumeStore.use(volumes.get("running").folder())) {
            volumes.removeUnused(
                    names,
                    name -> {
                        removed.add(name);
                        volumes.list()
                                .forEach(left ->
                                        assertThat(VolumeStore.of(own).isLocked(left)).isTrue());
                    });
        }
        assertThat(removed).containsExactly("a", "b");
        assertThat(volumes.unused()).containsExactly(volumes.get("running"));
    }

    @Test
    void stoppedVm_isInItsNetworksAtTheNextStart() throws IOException {
        Map<String, String> environment =
                Map.of("XDG_DATA_HOME", home.toString(), "XDG_RUNTIME_DIR", home.toString());
        StoredVm vm = VmStore.of(new Home(environment)).create(VmMetadata.now(Restart.NO), SPEC);
        NetworkService networks = new LocalNode(new Home(environment)).networks();
        for (String name : List.of("a", "b", "c")) {
            networks.create(NetworkRequest.named(name));
        }
        assertThat(networks.connect(vm.id(), in("a"), null)).isNull();
        assertThat(networks.connect(vm.id(), in("b"), null)).isNull();
        assertThatThrownBy(() -> networks.connect(vm.id(), in("b"), null))
                .hasMessageContainingAll("'b'", "already");
        assertThat(VmSpecJson.read(vm.description(), new Home(environment)).devices())
                .containsExactly(
                        new AgentConfig(), NetConfig.named("a").in(List.of(in("a"), in("b"))));
        assertThat(networks.referenced()).containsExactlyInAnyOrder("a", "b");
        assertThat(networks.unused()).containsExactly(networks.get("c"));
        assertThat(networks.users("a")).containsExactly(vm.title());
        assertThatThrownBy(() -> networks.remove("a"))
                .hasMessageContaining("in use by " + vm.title());
        assertThat(networks.remove(networks.get("a").id(), true)).isEqualTo("a");
        networks.disconnect(vm.id(), "a");
        assertThat(networks.referenced()).containsExactly("b");
        assertThatThrownBy(() -> networks.disconnect(vm.id(), "a"))
                .hasMessageContainingAll("not", "'a'");
    }
}
