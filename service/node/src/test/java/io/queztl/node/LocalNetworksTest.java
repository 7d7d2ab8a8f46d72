package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Path;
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

    @Test
    void stoppedVm_isInItsNetworksAtTheNextStart() throws IOException {
        Map<String, String> environment =
                Map.of("XDG_DATA_HOME", home.toString(), "XDG_RUNTIME_DIR", home.toString());
        StoredVm vm = VmStore.of(new Home(environment)).create(VmMetadata.now(Restart.NO), SPEC);
        NetworkService networks = new LocalNode(new Home(environment)).networks();
        for (String name : List.of("a", "b", "c")) {
            networks.create(NetworkRequest.named(name));
        }
        assertThat(networks.connect(vm.id(), in("a"))).isNull();
        assertThat(networks.connect(vm.id(), in("b"))).isNull();
        assertThatThrownBy(() -> networks.connect(vm.id(), in("b")))
                .hasMessageContainingAll("'b'", "already");
        assertThat(VmSpecJson.read(vm.description(), new Home(environment)).devices())
                .containsExactly(
                        new AgentConfig(), NetConfig.named("a").in(List.of(in("a"), in("b"))));
        assertThat(networks.referenced()).containsExactlyInAnyOrder("a", "b");
        assertThat(networks.unused()).containsExactly(networks.get("c"));
        assertThat(networks.remove(networks.get("a").id())).isEqualTo("a");
        networks.disconnect(vm.id(), "a");
        assertThat(networks.referenced()).containsExactly("b");
        assertThatThrownBy(() -> networks.disconnect(vm.id(), "a"))
                .hasMessageContainingAll("not", "'a'");
    }
}
