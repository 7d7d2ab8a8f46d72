package io.queztl.store.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CloneSpecTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final Guest.Image IMAGE =
            Guest.Image.of("alpine", List.of("sleep", "1"), ImageOverrides.NONE, LINUX);
    private static final DiskConfig ROOT = disk("/vm/root.qcow2", false, "");
    private static final DiskConfig DATA = disk("/home/data.qcow2", false, "data");

    private static DiskConfig disk(String file, boolean readOnly, String serial) {
        return new DiskConfig(file, ImageFormat.QCOW2, readOnly, serial, false, false, false);
    }

    private static NetConfig net(String... ports) {
        return new NetConfig(new NetConfig.UserLink(UserNetworkOptions.DEFAULT), null, 0, null)
                .forwarding(PublishedPorts.parse(List.of(ports)));
    }

    private static VmSpec spec(Guest guest, DeviceConfig... devices) {
        return VmSpec.builder(guest).build().with(null, guest, List.of(devices));
    }

    private static List<String> ports(VmSpec spec) {
        return PublishedPorts.of(spec.devices()).stream().map(PortForward::toString).toList();
    }

    @Test
    void restored_namesNoDiskOfTheSavedVm() {
        ContainerSetup pending =
                ContainerSetup.NONE.unpacking(List.of(new ContainerSetup.Archive("/", 0, 1)));
        Guest persisted =
                new Guest.Image(
                        "alpine",
                        Guest.Pull.MISSING,
                        "work",
                        false,
                        IMAGE.command(),
                        ImageOverrides.NONE,
                        pending,
                        null,
                        false,
                        LINUX);
        VmSpec saved = spec(persisted, ROOT, DATA, disk("/vm/files", true, PendingFiles.SERIAL));

        VmSpec definition = CloneSpec.restored(saved, "b");

        assertThat(definition.guest()).isEqualTo(IMAGE);
        assertThat(definition.devices()).containsExactly(DATA.overlaid("restored/disk0.qcow2"));
        assertThat(CloneSpec.mismatch(definition, saved)).isNull();
    }

    @Test
    void forked_hasItsOwnHostNameAndAnyHostPort() {
        VmSpec fork = CloneSpec.forked(spec(IMAGE, ROOT, net("8080:80")), "my_web-1");

        assertThat(((Guest.Image) fork.guest()).hostName()).isEqualTo("my-web-1");
        assertThat(ports(fork)).containsExactly("127.0.0.1:0:80/tcp");
    }

    @Test
    void imageWithoutARootDisk_isRefused() {
        assertThatThrownBy(() -> CloneSpec.restored(spec(IMAGE), null))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("no root disk");
    }

    @Test
    void guestThatNamesAnotherSnapshot_isUnwrapped() {
        Guest stock = new Guest.Stock(null, LINUX);
        Guest nested = new Guest.Saved(Path.of("/elsewhere"), stock, false, null);

        assertThat(CloneSpec.restored(spec(nested), null).guest()).isEqualTo(stock);
    }

    @Test
    void mismatch_ignoresPortsAndTheAgent_butNotGuestDisksOrInterfaces() {
        VmSpec saved = spec(IMAGE, ROOT, DATA, net("80"), new AgentConfig());
        Guest other = Guest.Image.of("ubuntu", IMAGE.command(), ImageOverrides.NONE, LINUX);

        assertThat(CloneSpec.mismatch(spec(IMAGE, net("81"), DATA), saved)).isNull();
        assertThat(CloneSpec.mismatch(spec(other, net(), DATA), saved)).contains("guest");
        assertThat(CloneSpec.mismatch(spec(IMAGE, net()), saved)).contains("disks");
        assertThat(CloneSpec.mismatch(spec(IMAGE, DATA), saved)).contains("interfaces");
    }

    @Test
    void busyHostPort_isReplacedByAnyPort_andARequestWins() throws Exception {
        try (ServerSocket busy = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            VmSpec saved = spec(IMAGE, ROOT, net(busy.getLocalPort() + ":80", "8443:443"));

            VmSpec chosen = RestoredPorts.choose(saved, PublishedPorts.parse(List.of("9443:443")));

            assertThat(ports(chosen)).containsOnly("127.0.0.1:0:80/tcp", "127.0.0.1:9443:443/tcp");
        }
    }

    @Test
    void portWithoutAUserInterface_isRefused() {
        List<PortForward> ports = PublishedPorts.parse(List.of("80"));

        assertThatThrownBy(() -> RestoredPorts.choose(spec(IMAGE, ROOT), ports))
                .isInstanceOf(CommandException.class);
    }

    @Test
    void resumed_hasTheSavedDevices_withThePortsOfTheDefinition() {
        VmSpec saved = spec(IMAGE, ROOT, net("8080:80"));
        SnapshotManifest manifest =
                new SnapshotManifest("a", null, Instant.EPOCH, null, true, saved, Map.of(), false);
        VmSpec definition = spec(IMAGE, net("9090:90")).named("b");

        VmSpec resumed = CloneSpec.resumed(definition, manifest, Path.of("/s"), null, List.of());

        assertThat(resumed.name()).isEqualTo("b");
        assertThat(resumed.guest()).isEqualTo(new Guest.Saved(Path.of("/s"), IMAGE, true, null));
        assertThat(resumed.devices(DiskConfig.class)).containsExactly(ROOT);
        assertThat(ports(resumed)).containsExactly("127.0.0.1:9090:90/tcp");
    }
}
