package io.queztl.runner.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DescriptionsTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final VmSpec STORED =
            VmSpec.builder(new Guest.Stock("true", LINUX)).userNetwork().build();

    @TempDir Path folder = Path.of("");

    private boolean accepts(VmSpec proposed, Operation<?>... requests) {
        Home home = new Home(Map.of("XDG_RUNTIME_DIR", folder.toString()));
        return Descriptions.isJustified(STORED, proposed, List.of(requests), home);
    }

    private static VmSpec publishing(String port) {
        return STORED.toBuilder()
                .devices(PublishedPorts.with(STORED.devices(), PublishedPorts.parse(List.of(port))))
                .build();
    }

    @Test
    void proposal_gainsOnlyWhatIsRequested() {
        Operation<?> publish = new Operation.Publish(List.of("8080:80"));
        assertThat(accepts(STORED.resized(2, null))).isTrue();
        assertThat(accepts(publishing("8080:80"), publish)).isTrue();

        assertThat(accepts(publishing("8080:80"))).isFalse();
        assertThat(accepts(publishing("0.0.0.0:8080:80"), publish)).isFalse();
        ShareConfig root = new ShareConfig(Path.of("/"), "all", true);
        assertThat(accepts(STORED.sharing(List.of(root), Map.of()), publish)).isFalse();
        assertThat(accepts(STORED.booting(new Guest.Stock("other", LINUX)), publish)).isFalse();
    }
}
