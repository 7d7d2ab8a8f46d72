package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.net.MacAddress;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The addresses of cards that were given none. */
class StationAddressesTest {
    @TempDir Path folder = Path.of("");

    private List<MacAddress> of(String... disks) {
        List<DeviceConfig> devices = Stream.of(disks).<DeviceConfig>map(DiskConfig::parse).toList();
        StationAddresses addresses =
                new StationAddresses(
                        VmConfig.of(Path.of("kernel"))
                                .withDevices(devices)
                                .devices(DiskConfig.class));
        return List.of(addresses.next(), addresses.next());
    }

    @Test
    void sameDisk_hasTheSameAddresses_othersHaveOthers() throws Exception {
        String a = Files.createFile(folder.resolve("a.raw")) + ",format=raw";
        String b = Files.createFile(folder.resolve("b.raw")) + ",format=raw";
        List<MacAddress> first = of(a);
        assertThat(first).doesNotHaveDuplicates().noneMatch(MacAddress::group);
        assertThat(of(a, b)).isEqualTo(first);
        assertThat(of(b + ",ro", a)).isEqualTo(first);
        assertThat(of(b, a)).doesNotContainAnyElementsOf(first);
        Path link = Files.createSymbolicLink(folder.resolve("link"), folder.resolve("a.raw"));
        assertThat(of(link + ",format=raw")).isEqualTo(first);
    }

    @Test
    void disksThatSeveralMayHave_giveNoAddress() throws Exception {
        String a = Files.createFile(folder.resolve("a.raw")) + ",format=raw,ro";
        assertThat(of(a)).doesNotContainAnyElementsOf(of(a));
        assertThat(of()).doesNotContainAnyElementsOf(of());
        String export = "nbd://127.0.0.1/x";
        assertThat(of(export)).doesNotContainAnyElementsOf(of(export));
    }
}
