package io.queztl.store.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.files.Home;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VolumeStoreTest {
    @TempDir Path home = Path.of("");

    private VolumeStore store() {
        return VolumeStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())));
    }

    @Test
    void volume_isKeptUntilItIsDeleted() throws Exception {
        assertThat(store().list()).isEmpty();
        VolumeInfo made = store().create("data", Map.of("a", "b"));
        Path file = Files.writeString(made.folder().resolve("file"), "kept");
        assertThat(store().create("data", Map.of())).as("the same one").isEqualTo(made);
        assertThat(store().list()).containsExactly(made);
        assertThat(file).hasContent("kept");
        store().remove(made);
        assertThat(store().find("data")).isNull();
        assertThat(file).doesNotExist();
        assertThatThrownBy(() -> store().get("data")).hasMessageContaining("no volume 'data'");
        for (String wrong : List.of("", "../data", "a/b", ".new-1", "-f")) {
            assertThatThrownBy(() -> store().create(wrong, Map.of()))
                    .as(wrong)
                    .hasMessageContaining("invalid volume name");
        }
    }

    @Test
    void volumeOnAFolder_hasItsFiles_andLeavesThem() throws Exception {
        Path folder = home.resolve("placed");
        assertThatThrownBy(() -> store().createOnFolder("data", Map.of(), folder))
                .hasMessageContaining("create the folder first");
        Path file = Files.writeString(Files.createDirectory(folder).resolve("file"), "kept");
        VolumeInfo made = store().createOnFolder("data", Map.of(), folder);
        assertThat(made.folder().resolve("file")).hasContent("kept");
        assertThat(VolumeStore.boundFolder(made.folder())).isEqualTo(folder);
        Path moved = Files.move(folder, home.resolve("moved"));
        assertThat(store().get("data").damage())
                .isEqualTo("its folder %s is missing".formatted(folder));
        Files.move(moved, folder);
        store().remove(made);
        assertThat(store().list()).isEmpty();
        assertThat(file).hasContent("kept");
    }

    @Test
    void diskVolume_hasAnEmptyFileSystem_andOnlyGrows() throws Exception {
        VolumeInfo made = store().createDisk("data", Map.of("a", "b"), 32 << 20);
        Path file = Path.of(made.requireDisk().location());
        try (DiskImage disk = Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY)) {
            assertThat(Ext4Reader.open(DiskSlice.of(disk)).isFile("anything")).isFalse();
            assertThatThrownBy(() -> store().resize("data", 64 << 20))
                    .hasMessageContaining("in use");
        }

        assertThat(store().createDisk("data", Map.of(), 64 << 20)).isEqualTo(made);
        assertThat(store().resize("data", 64 << 20).requireDisk().bytes()).isEqualTo(64 << 20);
        assertThatThrownBy(() -> store().resize("data", 32 << 20))
                .hasMessageContaining("cannot shrink");
        for (long wrong : new long[] {-1, 0, 1 << 20, (64 << 20) + 512, Long.MAX_VALUE}) {
            assertThatThrownBy(() -> store().createDisk("other", Map.of(), wrong))
                    .hasMessageContaining("from 32M to 4T");
        }
        store().create("folder", Map.of());
        assertThatThrownBy(() -> store().createDisk("folder", Map.of(), 32 << 20))
                .hasMessageContaining("not a disk volume");
        Files.delete(file);
        assertThat(store().get("data").damage()).contains("disk.raw is missing");
    }

    @Test
    void fileOfVersion2_opens_unlessAByteHasChanged() throws Exception {
        String text =
                """
                {"version":2,"created":"2026-01-02T03:04:05Z","labels":{"a":"b"},"disk":"rbd:vms/queztl-volume-data-0123abcd","bytes":33554432,"crc32c":2873946510}
                """;
        Path file = store().create("data", Map.of()).folder().resolveSibling("volume.json");

        Files.writeString(file, text);
        assertThat(store().get("data").disk())
                .isEqualTo(new VolumeInfo.Disk("rbd:vms/queztl-volume-data-0123abcd", 32 << 20));
        Files.writeString(file, text.replace("vms/", "vmz/"));
        assertThat(store().get("data").damage()).contains("checksum");
    }

    @Test
    void mirror_followsTheCluster_butNeverReplacesALocalVolume() {
        VolumeInfo own = store().createDisk("own", Map.of(), 32 << 20);
        VolumeInfo.Disk larger = new VolumeInfo.Disk("rbd:vms/a", 64 << 20);

        store().mirror("own", Instant.EPOCH, Map.of(), larger);
        store().mirror(
                        "shared",
                        Instant.EPOCH,
                        Map.of(),
                        new VolumeInfo.Disk("rbd:vms/a", 32 << 20));
        store().mirror("shared", Instant.EPOCH, Map.of(), larger);

        assertThat(store().get("own")).isEqualTo(own);
        assertThat(store().get("shared").disk()).isEqualTo(larger);
    }
}
