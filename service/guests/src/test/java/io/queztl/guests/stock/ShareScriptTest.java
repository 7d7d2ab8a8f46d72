package io.queztl.guests.stock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Volume;
import io.queztl.base.files.Home;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.ShareConfig.Fill;
import io.queztl.vmm.config.ShareConfig.Protocol;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ShareScriptTest {
    @TempDir Path home = Path.of("");

    private Path volume() {
        return VolumeStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())))
                .create("data", Map.of())
                .folder();
    }

    @Test
    void emptyVolume_isFilledUnlessNocopy_folderIsNot() throws IOException {
        ShareConfig share = new ShareConfig(volume(), "t", false);
        assertThat(ShareScript.needsFilling(share)).isTrue();
        assertThat(ShareScript.needsFilling(share.with(Fill.NEVER, Protocol.VIRTIOFS))).isFalse();
        assertThat(ShareScript.needsFilling(share.at(Files.createDirectory(home.resolve("f")))))
                .isFalse();
    }

    @Test
    void volumeWithFiles_isFilledOnlyIfAFillingWasCutOff() throws IOException {
        ShareConfig share = new ShareConfig(volume(), "t", true);
        Path copy = Files.createDirectory(share.folder().resolve(".queztl-copying"));
        assertThat(ShareScript.needsFilling(share)).isTrue();
        Files.createFile(share.folder().resolve("file"));
        assertThat(ShareScript.needsFilling(share)).isFalse();
        Files.move(copy, copy.resolveSibling(".queztl-copied"));
        assertThat(ShareScript.needsFilling(share)).isTrue();
    }

    @Test
    void lines_fillFirstAndThenMountByDepth() throws IOException {
        Path file = Files.createFile(home.resolve("a b"));
        List<ShareConfig> shares =
                List.of(
                        new ShareConfig(file, "f", false),
                        new ShareConfig(volume(), "v", false).with(Fill.NOW, Protocol.VIRTIOFS),
                        new ShareConfig(home, "b", true).with(Fill.NEVER, Protocol.VIRTIOFS));
        Map<String, String> paths = Map.of("f", "/a/b/c d", "v", "/a/b", "b", "/a/./././/");
        assertThat(ShareScript.lines(shares, paths).lines())
                .containsExactly(
                        "fill virtiofs 'v' ro '/a/b'",
                        "share virtiofs 'b' rw '/a/./././/'",
                        "share virtiofs 'v' ro '/a/b'",
                        "file 9p 'f' ro '/a/b/c d'");
    }

    @Test
    void mountOptions_reachTheShare() {
        String mount = "type=bind,src=%s,dst=/x,volume-nocopy,volume-subpath=a/b".formatted(home);
        ShareConfig share =
                Volume.shares(
                                List.of(
                                        Volume.parse(
                                                Volume.ofMount(mount, name -> true), name -> home)))
                        .getFirst();
        assertThat(share.fill()).isEqualTo(Fill.NEVER);
        assertThat(share.target()).isEqualTo(home.resolve("a/b"));
    }

    @Test
    void subpathThatLeavesTheVolume_isRefused() {
        for (String subpath : List.of("..", "a/../../b", "/etc")) {
            List<Volume> volumes = List.of(Volume.parse(home + ":/x", Path::of).beneath(subpath));
            assertThatThrownBy(() -> Volume.shares(volumes)).hasMessageContaining("subpath");
        }
    }
}
