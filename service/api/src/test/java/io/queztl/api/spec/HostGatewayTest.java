package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.util.List;
import org.junit.jupiter.api.Test;

class HostGatewayTest {
    private static final DeviceConfig USER =
            new NetConfig(new NetConfig.UserLink(UserNetworkOptions.DEFAULT), null, 0, null);

    private static Guest image(String host) {
        ContainerSetup around =
                new ContainerSetup(false, List.of(), null, List.of(host), List.of());
        return new Guest.Image(
                "box",
                Guest.Pull.NEVER,
                null,
                false,
                List.of("true"),
                ImageOverrides.NONE,
                around,
                null,
                false,
                new Guest.Linux(null, false, false, false));
    }

    @Test
    void hostGatewayEntry_opensTheHostsLoopback() {
        List<DeviceConfig> opened = HostGateway.open(image("pc:host-gateway"), List.of(USER));
        assertThat(opened)
                .containsExactly(((NetConfig) USER).leadingToHost())
                .doesNotContain(USER)
                .isEqualTo(HostGateway.open(image("pc:host-gateway"), opened));
        assertThat(HostGateway.open(image("pc:10.0.2.2"), List.of(USER))).containsExactly(USER);
        assertThatThrownBy(() -> HostGateway.open(image("pc:host-gateway"), List.of()))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("--net user");
    }
}
