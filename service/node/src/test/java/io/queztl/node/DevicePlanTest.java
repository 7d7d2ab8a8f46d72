package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.DeviceSet;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes of the devices of a VM that never runs. */
class DevicePlanTest {
    private static final DeviceSet NONE = DeviceSet.NONE;

    private final Path folder;
    private final LocalNode node;
    private final VmSpec bare;
    private final String disk;

    DevicePlanTest(@TempDir Path folder) throws IOException {
        this.folder = folder;
        node =
                new LocalNode(
                        new Home(
                                Map.of(
                                        "XDG_DATA_HOME",
                                        folder + "/data",
                                        "XDG_RUNTIME_DIR",
                                        folder.toString(),
                                        "XDG_CACHE_HOME",
                                        folder + "/cache")));
        bare = VmSpecJson.read("{\"version\":1}", "the test", node.home());
        node.create(VmDefinition.of(bare.named("vm")));
        disk = Files.createFile(folder.resolve("a.raw")).toString();
    }

    private VmSpec spec() {
        return VmSpecJson.read(node.store().get("vm").description(), node.home());
    }

    private void refused(String words, DeviceSet add, DeviceSet remove) {
        VmSpec before = spec();
        assertThatThrownBy(() -> node.update("vm", VmUpdate.NONE.adding(add).removing(remove)))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining(words);
        assertThat(spec()).isEqualTo(before);
    }

    @Test
    void badRequests_changeNothing_andRemovalsUndoAdditions() throws Exception {
        refused("--add-net user", NONE.withDisks(disk).withPorts("80"), NONE);
        node.update(
                "vm",
                VmUpdate.NONE.adding(
                        NONE.withDisks(disk)
                                .withVolumes(folder + ":/m")
                                .withNetworks("user", "user")
                                .withPorts("8080:80")));

        refused("already", NONE.withDisks(disk), NONE);
        refused("absolute", NONE.withDisks("b.raw"), NONE);
        refused("does not exist", NONE.withDisks(folder + "/b.raw"), NONE);
        refused("reserved", NONE.withDisks(disk + ",serial=queztl-root"), NONE);
        refused("already", NONE.withVolumes(folder + ":/m/"), NONE);
        refused("does not exist", NONE.withNetworks("missing"), NONE);
        refused("already", NONE.withPorts("8080:81"), NONE);
        refused("it has a.raw", NONE, NONE.withDisks("b.raw"));
        refused("more than one", NONE, NONE.withNetworks("user"));
        refused("--unpublish", NONE, NONE.withNetworks("0"));
        refused("no published port", NONE, NONE.withPorts("80/udp"));

        node.update(
                "vm",
                VmUpdate.NONE.removing(
                        NONE.withDisks("a.raw")
                                .withVolumes("/m")
                                .withNetworks("0", "1")
                                .withPorts("80")));
        assertThat(spec()).isEqualTo(bare);
        assertThat(Path.of(disk)).exists();
    }

    @Test
    void overlaysOfVersion1_nameTheDisksThatHaveOne() throws IOException {
        Files.writeString(
                Files.createDirectory(folder.resolve("restored")).resolve("overlays.json"),
                "{\"version\":1,\"disks\":[\"\",\"/old.raw\"]}");

        assertThat(RestoredState.of(folder).hasOverlay(DiskConfig.parse("/old.raw"))).isTrue();
        assertThat(RestoredState.of(folder).hasOverlay(DiskConfig.parse(disk))).isFalse();
    }
}
