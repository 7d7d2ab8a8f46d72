package io.queztl.cluster.scheduler;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostTiesTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);

    private static VmSpecBuilder image() {
        return VmSpec.builder(Guest.Image.of("alpine", List.of(), ImageOverrides.NONE, LINUX));
    }

    @Test
    void imageWithPortsAndANamedNetwork_hasNoTie() {
        assertThat(HostTies.first(image().agent().userNetwork().publish(8080, 80).build()))
                .isNull();
        assertThat(HostTies.first(image().device(NetConfig.named("backend")).build())).isNull();
    }

    @Test
    void filesOfThisHost_areNamed(@TempDir Path folder) {
        VmSpec share = image().device(ShareConfig.parse(folder + ":tag")).build();
        VmSpec disk = image().disk(Path.of("/d.img"), ImageFormat.RAW, true).build();
        VmSpec kernel = VmSpec.builder(new Guest.Kernel(Path.of("/k"), null, null, LINUX)).build();

        assertThat(List.of(share, disk, kernel))
                .extracting(HostTies::firstFile)
                .containsExactly("the folder " + folder, "the disk /d.img", "the kernel /k");
        assertThat(HostTies.first(disk)).isEqualTo("the disk /d.img");
    }

    @Test
    void switchOfThisHost_isATieButNoFile() {
        VmSpec spec =
                image().device(requireNonNull(NetConfig.parse("switch", () -> Path.of("/run/s"))))
                        .build();

        assertThat(HostTies.first(spec)).startsWith("the switch");
        assertThat(HostTies.firstFile(spec)).isNull();
    }
}
