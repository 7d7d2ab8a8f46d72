package io.queztl.runner.boot;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.NetConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ContainerScriptTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = ' ',
            value = {
                "pc:host-gateway user 10.0.2.2",
                "pc:host-gateway user,net=10.1.0.0/24 10.1.0.2",
                "pc:192.0.2.1 user 192.0.2.1"
            })
    void hostEntry_getsItsAddress(String entry, String network, String address) {
        ContainerSetup setup =
                new ContainerSetup(false, List.of(), null, List.of(entry), List.of());
        NetConfig net = Objects.requireNonNull(NetConfig.parse(network, () -> Path.of("")));
        assertThat(
                        ContainerScript.of(
                                new Home(Map.of()),
                                setup,
                                List.of(),
                                List.of(net),
                                VmSpec.Maximum.NONE))
                .startsWith("add_host '%s\tpc'".formatted(address));
    }
}
