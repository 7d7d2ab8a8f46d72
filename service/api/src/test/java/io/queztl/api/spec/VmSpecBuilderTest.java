package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.user.PortForward;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class VmSpecBuilderTest {
    private static VmSpecBuilder stock() {
        return VmSpec.builder(new Guest.Stock(null, new Guest.Linux(null, false, false, false)));
    }

    @Test
    void typedDevices_equalTheParsedOptions() {
        VmSpec spec =
                stock().disk(Path.of("/a,b"), ImageFormat.QCOW2, true)
                        .tap("tap0", "br0", 2)
                        .network(new Membership("back", List.of("db"), null))
                        .publish(8080, 80)
                        .build();
        assertThat(spec.devices())
                .containsExactly(
                        DiskConfig.parse("/a,,b,format=qcow2,ro"),
                        NetConfig.parse("tap,name=tap0,bridge=br0,queues=2", () -> Path.of("")),
                        NetConfig.named("back,alias=db")
                                .forwarding(PortForward.parseAll("8080:80")));
    }

    @Test
    void toBuilder_keepsEveryComponent() {
        VmSpec spec =
                stock().name("a")
                        .cpus(2)
                        .memoryBytes(1 << 28)
                        .cpuModel("other")
                        .accelerator(AcceleratorChoice.AUTO)
                        .userNetwork()
                        .volumes(List.of(Volume.of(Path.of("/tmp"), "/v", true)))
                        .agent()
                        .patience(5L)
                        .tty(true)
                        .interactive(true)
                        .restarts(true)
                        .debug(
                                new DebugOptions(
                                        true,
                                        1,
                                        DebugOptions.Check.NONE,
                                        false,
                                        false,
                                        DebugOptions.NONE.counters()))
                        .limits(Limits.NONE.withCpu(50))
                        .maximum(new VmSpec.Maximum(4, 0))
                        .build();
        assertThat(spec.toBuilder().agent().build()).isEqualTo(spec);
    }

    @Test
    void contradictions_areRefused() {
        assertThatThrownBy(() -> stock().publish(0, 80).build()).hasMessageContaining("--net user");
        assertThatThrownBy(() -> stock().publish(0, 70_000)).hasMessageContaining("70000");
        Volume volume = Volume.of(Path.of("/tmp"), "/v", true);
        assertThatThrownBy(() -> stock().volumes(List.of(volume, volume)).build())
                .hasMessageContaining("/v");
    }
}
