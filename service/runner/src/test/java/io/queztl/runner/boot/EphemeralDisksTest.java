package io.queztl.runner.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.PanicConfig;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EphemeralDisksTest {
    private static final FirstBoot NOTHING = new FirstBoot(List.of(), null);

    @TempDir private Path folder = Path.of("");

    private TempFiles files() {
        return new TempFiles(
                CacheFolder.of(new Home(Map.of("XDG_CACHE_HOME", folder.toString()))), null);
    }

    @Test
    void snapshot_isAnOverlay_andTheDiskStaysAsItIs() throws Exception {
        Path base = Files.write(folder.resolve("base"), new byte[1 << 20]);
        DiskConfig disk = DiskConfig.parse(base + ",format=raw,snapshot,serial=s");
        try (TempFiles files = files()) {
            DeviceConfig only = EphemeralDisks.complete(List.of(disk), null, files).getFirst();
            DiskConfig overlay = (DiskConfig) only;
            assertThat(overlay.snapshot()).isFalse();
            assertThat(overlay.serial()).isEqualTo("s");
            try (DiskImage image =
                    Images.open(
                            overlay.location(), overlay.format(), new ImageOptions(false, true))) {
                image.write(0, MemorySegment.ofArray(new byte[] {1}));
            }
        }
        assertThat(base).hasBinaryContent(new byte[1 << 20]);
    }

    /** An image may name any file of the host as what it reads as. */
    @Test
    void snapshotOfAnImageWithABackingFile_isRefused() throws Exception {
        Path secret = Files.write(folder.resolve("secret"), new byte[1 << 20]);
        Path hostile = folder.resolve("hostile.qcow2");
        Images.createOverlay(hostile, secret, ImageFormat.RAW);
        DiskConfig disk = DiskConfig.parse(hostile + ",format=qcow2,snapshot");
        try (TempFiles files = files()) {
            assertThatThrownBy(() -> EphemeralDisks.complete(List.of(disk), null, files))
                    .hasMessageContaining("opened only on request");
        }
    }

    @Test
    void seed_isTheLastDisk() throws Exception {
        Path base = Files.write(folder.resolve("base"), new byte[1 << 20]);
        DiskConfig disk = DiskConfig.parse(base + ",format=raw");
        List<DeviceConfig> devices = List.of(disk, new PanicConfig());
        try (TempFiles files = files()) {
            CloudSeed nothing = CloudSeed.of(new CloudInit(NOTHING, null, List.of(), null));
            assertThat(EphemeralDisks.complete(devices, nothing, files)).isEqualTo(devices);
            FirstBoot named = new FirstBoot(List.of(), "box");
            CloudSeed name = CloudSeed.of(new CloudInit(named, null, List.of(), null));
            List<DeviceConfig> whole = EphemeralDisks.complete(devices, name, files);
            assertThat(whole).hasSize(3).startsWith(disk).endsWith(new PanicConfig());
            DiskConfig seed = (DiskConfig) whole.get(1);
            assertThat(seed.readOnly()).isTrue();
            assertThat(Path.of(seed.location())).exists();
        }
    }
}
