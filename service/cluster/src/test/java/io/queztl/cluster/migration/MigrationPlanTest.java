package io.queztl.cluster.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.images.disk.Images;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VsockConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What is copied for stopped VMs of a real store. */
final class MigrationPlanTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final Path TARGET = Path.of("/target/vm");

    @TempDir Path folder;
    private LocalNode node;

    @BeforeEach
    void createNode() throws IOException {
        Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwx------"));
        String path = folder.toString();
        node =
                new LocalNode(
                        new Home(
                                Map.of(
                                        "XDG_DATA_HOME",
                                        path,
                                        "XDG_CACHE_HOME",
                                        path,
                                        "XDG_RUNTIME_DIR",
                                        path)));
    }

    private StoredVm create(String name, Guest guest, DeviceConfig... devices) throws IOException {
        VmSpec spec = VmSpec.builder(guest).name(name).devices(List.of(devices)).build();
        return node.create(VmDefinition.of(spec).withFolder(folder), VmStore.newId(), _ -> {});
    }

    private StoredVm create(String name, DeviceConfig... devices) throws IOException {
        return create(name, new Guest.Stock(null, LINUX), devices);
    }

    private MigrationPlan plan(StoredVm vm, String... shared) throws IOException {
        return new MigrationPlan(
                node, vm, null, new MigrationOptions(false, false, 0, 0, List.of(shared)));
    }

    @Test
    void filesOfTheUser_goIntoTheVmsFolder() throws IOException {
        Files.writeString(folder.resolve("bzImage"), "kernel");
        Images.createRaw(folder.resolve("data.raw"), 1 << 20);
        Images.createRaw(folder.resolve("cd.raw"), 1 << 20);
        MigrationPlan plan =
                plan(
                        create(
                                "a",
                                new Guest.Kernel(Path.of("bzImage"), null, null, LINUX),
                                DiskConfig.parse("data.raw,format=raw"),
                                DiskConfig.parse("cd.raw,format=raw,ro")));

        assertThat(plan.files())
                .containsOnlyKeys("attached/disk1.raw", "machine.json")
                .containsEntry("attached/disk1.raw", folder.resolve("data.raw"));
        assertThat(plan.contents()).containsOnlyKeys("attached/kernel", "attached/disk2.raw");
        VmSpec spec = plan.specAt(TARGET);
        assertThat(((Guest.Kernel) spec.guest()).kernel())
                .isEqualTo(TARGET.resolve("attached/kernel"));
        assertThat(spec.devices(DiskConfig.class))
                .extracting(DiskConfig::location)
                .containsExactly("/target/vm/attached/disk1.raw", "/target/vm/attached/disk2.raw");
    }

    @Test
    void folderOfTheHost_tiesTheVmUnlessItIsShared() throws IOException {
        StoredVm vm = create("a", new ShareConfig(Path.of("nfs/src"), "src", true));
        assertThatThrownBy(() -> plan(vm)).hasMessageContaining("--shared " + folder + "/nfs/src");
        assertThatThrownBy(() -> plan(vm, folder + "/nf")).isInstanceOf(CommandException.class);
        assertThat(plan(vm, folder + "/nfs").shares().sharedPaths())
                .containsExactly(folder + "/nfs/src");
    }

    @Test
    void volume_isCopiedOnlyWhileOneVmUsesIt() throws IOException {
        ShareConfig share =
                new ShareConfig(
                        node.volumes().create("data", Map.of("k", "v")).folder(), "t", true);
        StoredVm vm = create("a", share);
        assertThat(plan(vm).shares().copied())
                .containsExactly(Map.entry("data", node.volumes().get("data")));
        try (LockFile _ = VolumeStore.use(share.folder())) {
            assertThatThrownBy(() -> plan(vm)).hasMessageContaining("also used by a running VM");
        }
        create("b", share);
        assertThatThrownBy(() -> plan(vm)).hasMessageContaining("also used by b");
        assertThat(plan(vm, "data").shares().copied()).isEmpty();
    }

    @Test
    void socketOfTheHost_tiesTheVm() throws IOException {
        StoredVm vm = create("a", VsockConfig.parse("cid=3,uds=v.sock"));
        assertThatThrownBy(() -> plan(vm)).hasMessageContaining("the socket v.sock");
    }

    @Test
    void pathsFromAnotherNode_mustBePlainFilesOfAVm() {
        assertThat(List.of("base", "image/config.json", "restored/snapshot/disk0.base.raw"))
                .allMatch(FolderFiles::isCopied);
        assertThat(
                        List.of(
                                "",
                                "/etc/passwd",
                                "../x",
                                "a/../../x",
                                "a//b",
                                "place.json",
                                "running/x",
                                "spec.json",
                                ".verdict-1",
                                "belongings.json"))
                .noneMatch(FolderFiles::isCopied);
    }
}
