package io.queztl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDefinition;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.Volume;
import io.queztl.base.ErrorCode;
import io.queztl.node.SpecResolver;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A volume's name means one volume on all members. */
class ClusterVolumesTest extends ViewFixture {
    private VolumeService onA() {
        return a.command().volumes();
    }

    private void createOnB() throws IOException {
        Files.writeString(
                b.command().volumes().create("data", Map.of("k", "v")).folder().resolve("f"),
                "precious");
    }

    private static VmDefinition mounting(TestMember member, String name, String... volumes) {
        VmDefinition vm = vm(name);
        List<Volume> mounts = new SpecResolver(member.local.home()).volumes(List.of(volumes));
        return vm.withSpec(vm.spec().toBuilder().devices(Volume.devices(mounts)).build());
    }

    @Test
    void nameOfAnotherNode_isNotCreatedAgain_andItsVmGoesThere() throws Exception {
        createOnB();
        assertThat(onA().create("data", Map.of()).node()).isEqualTo("b");
        assertFails(
                ErrorCode.CONFLICT,
                "not a disk volume",
                () -> onA().createDisk("data", Map.of(), 32 * MIB));
        assertThat(a.local.volumes().list()).isEmpty();

        VmDefinition db = mounting(a, "db", "data:/data");
        assertFails(
                ErrorCode.CONFLICT, "volume move data", () -> a.command().create(db.withNode("a")));
        assertFails(
                ErrorCode.CONFLICT,
                "the folder " + folder,
                () -> a.command().create(mounting(a, "x", "data:/data", folder + ":/f")));
        assertThat(a.command().create(db).node()).isEqualTo("b");
        assertThat(onA().users("data")).containsExactly("db");
        assertFails(
                ErrorCode.CONFLICT,
                "used by db on node 'b'",
                () -> onA().move("data", null, _ -> {}));
        assertFails(ErrorCode.CONFLICT, "in use by db", () -> onA().remove("data"));
    }

    @Test
    void unusedVolume_movesWithItsFilesAndLabels() throws Exception {
        createOnB();
        VolumeInfo moved = onA().move("data", null, _ -> {});
        assertThat(moved.folder().resolve("f")).hasContent("precious");
        assertThat(moved.labels()).isEqualTo(Map.of("k", "v"));
        assertThat(b.local.volumes().list()).isEmpty();

        onA().createDisk("disk", Map.of(), 32 * MIB);
        assertThat(onA().move("disk", "b", _ -> {}).requireDisk().bytes()).isEqualTo(32 * MIB);
        onA().remove("disk");
        assertThat(b.local.volumes().list()).isEmpty();
    }

    @Test
    void volumeOfASilentNode_isNotReplacedByAnEmptyOne() throws Exception {
        createOnB();
        assertThat(onA().elsewhere()).hasSize(1);
        b.disconnect();
        assertFails(
                ErrorCode.UNAVAILABLE,
                "on node 'b', which does not answer",
                () -> onA().create("data", Map.of()));
        assertThat(onA().create("other", Map.of()).node()).isNull();
    }

    @Test
    void volumeOfASilentNode_isKnownToTheNextDaemon() throws Exception {
        createOnB();
        assertThat(onA().elsewhere()).hasSize(1);

        Path file = MemberFile.folder(a.local.home()).resolve("volumes.json");
        assertThat(VmFile.read(file, VolumeDirectory.Known.class).nodes())
                .isEqualTo(Map.of("b", List.of("data")));
    }

    @Test
    void twoVolumesOfOneName_doNotOverwriteEachOther_andCanBeRenamed() throws Exception {
        createOnB();
        a.local.volumes().create("data", Map.of());
        assertFails(
                ErrorCode.CONFLICT, "another of that name", () -> onA().move("data", "b", _ -> {}));
        assertThat(a.local.volumes().find("data")).isNotNull();

        b.command().create(mounting(b, "db", "data:/data"));
        onA().create("taken", Map.of());
        assertFails(
                ErrorCode.CONFLICT,
                "node 'a' has a volume 'taken'",
                () -> b.command().volumes().rename("data", "taken"));
        assertThat(b.command().volumes().rename("data", "old").folder().resolve("f"))
                .hasContent("precious");
        assertThat(onA().users("old")).containsExactly("db");
        assertThat(onA().users("data")).isEmpty();
    }

    @Test
    void memberWithTheOnlyCopyOfAVolume_mustNotLeave() throws Exception {
        createOnB();
        assertFails(ErrorCode.CONFLICT, "the only copy of volume 'data'", () -> a.checkLeave("b"));
        onA().move("data", null, _ -> {});
        a.checkLeave("b");
    }
}
