package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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

class NetworkUseTest {
    private static final String SPEC = "{\"version\":1,\"devices\":[{\"kind\":\"agent\"}]}";

    @TempDir Path home = Path.of("");

    private static Membership in(String network) {
        return new Membership(network, List.of("www"), null);
    }

    @Test
    void vmThatDoesNotRun_isInItsNetworksAtTheNextStart() throws IOException {
        Map<String, String> environment =
                Map.of("XDG_DATA_HOME", home.toString(), "XDG_RUNTIME_DIR", home.toString());
        StoredVm vm = VmStore.of(new Home(environment)).create(VmMetadata.now(Restart.NO), SPEC);
        NetworkUse connections = NetworkUse.of(new Home(environment));
        assertThat(connections.connect(vm.id(), in("a"))).isNull();
        assertThat(connections.connect(vm.id(), in("b"))).isNull();
        assertThatThrownBy(() -> connections.connect(vm.id(), in("b")))
                .hasMessage("the VM is in the network 'b' already.");
        assertThat(VmSpecJson.read(vm.description()).devices())
                .containsExactly(
                        new AgentConfig(), NetConfig.named("a").in(List.of(in("a"), in("b"))));
        assertThat(connections.named()).containsExactlyInAnyOrder("a", "b");
        connections.disconnect(vm.id(), "a");
        assertThat(connections.named()).containsExactly("b");
        assertThatThrownBy(() -> connections.disconnect(vm.id(), "a"))
                .hasMessage("the VM is not in the network 'a'.");
    }
}
