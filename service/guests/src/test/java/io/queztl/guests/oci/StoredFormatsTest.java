package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What users have stored opens: {@code stored-1.zip} has an image and a kept disk as commit c127351
 * wrote them (docs/formats), and {@code stored-layers-1.zip} a built image with its layers; {@code
 * stored-derived-1.zip} has one whose disk is an overlay. {@code stored-2.zip} has a layered image,
 * and the disk of a VM of it. Entries are {@code PATH@SIZE@OFFSET}, a piece of a file each, for
 * most of the disks is holes.
 */
class StoredFormatsTest {
    private static final String KEPT = "stored by version 1\n";

    @TempDir Path folder = Path.of("");

    @BeforeEach
    void unpack() throws IOException {
        unpack("stored-1.zip");
    }

    private void unpack(String fixture) throws IOException {
        InputStream stored = StoredFormatsTest.class.getResourceAsStream(fixture);
        try (ZipInputStream zip = new ZipInputStream(Objects.requireNonNull(stored))) {
            ZipEntry entry;
            while ((entry = zip.getNextEntry()) != null) {
                String[] parts = entry.getName().split("@");
                Path path = folder.resolve(parts[0]);
                Files.createDirectories(path.getParent());
                try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
                    file.setLength(Long.parseLong(parts[1]));
                    file.seek(Long.parseLong(parts[2]));
                    file.write(zip.readAllBytes());
                }
            }
        }
    }

    private static void assertKept(DiskImage disk) throws IOException {
        Ext4Reader files = Ext4Reader.open(new DiskSlice(disk, 0, disk.size()));
        assertThat(files.read("/etc/kept", 100)).isEqualTo(KEPT.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void imageStore_isUsedWithoutItsRegistry() throws IOException {
        ImageStore store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), line -> {});
        List<ImageStore.Image> all = store.list();
        assertThat(all).hasSize(1);
        ImageStore.Image image = store.obtain(ImageReference.parse(all.getFirst().reference()));
        assertThat(image.config().words(List.of())).containsExactly("/bin/x", "y");
        try (DiskImage disk = Images.open(image.disk(), ImageFormat.RAW, ImageOptions.READ_ONLY)) {
            assertKept(disk);
        }
    }

    @Test
    void imageWithoutLayers_isExportedAsOne() throws IOException {
        ImageStore store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), line -> {});
        try (ImageWork work = store.work()) {
            ImageBlobs blobs = work.export(store.list().getFirst());
            ImageStore.Image loaded =
                    store.make(
                            Files.readAllBytes(blobs.config().file()),
                            List.of(blobs.layers().getFirst().file()),
                            ImageReference.parse("copy"));
            try (DiskImage disk = RootDisk.open(loaded.disk())) {
                assertKept(disk);
            }
        }
    }

    @Test
    void imageWithLayers_keepsItsDigests() throws IOException {
        unpack("stored-layers-1.zip");
        ImageStore store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), line -> {});
        ImageStore.Image image = store.stored(ImageReference.parse("app:1"));
        assertThat(store.layers(image)).extracting(Layer::bytes).containsExactly(20L, 20L);
        try (ImageWork work = store.work()) {
            ImageBlobs blobs = work.export(image);
            assertThat(blobs.manifest().digest()).startsWith("sha256:ade08d72d8fe");
            assertThat(blobs.all()).allMatch(Blob::isIntact);
            // As the base of a build.
            assertThat(work.layers(image)).isEqualTo(store.layers(image));
            try (DiskImage disk = RootDisk.open(work.disk(work.layers(image)))) {
                assertKept(disk);
            }
        }
    }

    @Test
    void derivedImage_opens_andGivesAPlainDisk() throws IOException {
        unpack("stored-derived-1.zip");
        ImageStore store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), line -> {});
        ImageStore.Image image = store.stored(ImageReference.parse("derived:1"));
        try (DiskImage overlay = RootDisk.open(image.disk());
                DiskImage plain = RootDisk.open(store.plainDisk(image))) {
            assertThat(overlay.format()).isEqualTo(ImageFormat.QCOW2);
            assertKept(overlay);
            assertKept(plain);
        }
    }

    @Test
    void layeredImage_andItsVm_open_andKeepTheirDigests() throws IOException {
        unpack("stored-2.zip");
        ImageStore store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), line -> {});
        ImageStore.Image image = store.stored(ImageReference.parse("layered:2"));
        assertThat(RootDisk.damage(folder.resolve("vm"))).isNull();
        for (DiskConfig each :
                List.of(image.diskConfig(), RootDisk.existing(folder.resolve("vm")))) {
            try (DiskImage disk =
                    Images.open(each.location(), each.format(), new ImageOptions(true, true))) {
                assertKept(disk);
            }
        }
        try (ImageWork work = store.work()) {
            assertThat(work.export(image).manifest().digest()).startsWith("sha256:45b26edb8186");
        }
    }

    @Test
    void keptDisk_opensAndIsWhole() throws IOException {
        Map<String, String> environment =
                Map.of("XDG_DATA_HOME", folder.resolve("data").toString());
        DiskConfig config = RootDisk.persistent("work", new Home(environment));
        try (DiskImage disk =
                Images.open(config.location(), config.format(), ImageOptions.WRITABLE)) {
            assertThat(Images.check(disk)).containsOnly(0);
            assertKept(disk);
        }
    }
}
