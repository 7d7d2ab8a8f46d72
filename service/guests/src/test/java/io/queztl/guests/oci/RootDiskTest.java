package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.FileTrees;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RootDiskTest {
    private static final int SECTOR = 512;

    @TempDir private Path folder = Path.of("");

    private Path image(String name) throws IOException {
        Path image = folder.resolve(name);
        Images.createRaw(image, 1 << 20);
        return image;
    }

    private DiskConfig vm(String name, Path image) throws IOException {
        Path vm = Files.createDirectory(folder.resolve(name));
        return RootDisk.ofVm(image, ImageFormat.RAW, vm);
    }

    private static DiskImage open(DiskConfig disk) throws IOException {
        return Images.open(disk.location(), disk.format(), new ImageOptions(false, true));
    }

    @Test
    void sharedDisk_isStillThere_whenItsFirstVmIsGone() throws IOException {
        Path image = image("image");
        DiskConfig first = vm("first", image);
        Path second = Files.createDirectory(folder.resolve("second"));
        byte[] written = new byte[SECTOR];
        written[0] = 7;
        try (DiskImage disk = open(first)) {
            disk.write(0, MemorySegment.ofArray(written));
            RootDisk.share(folder.resolve("first"), second);
            disk.write(SECTOR, MemorySegment.ofArray(written));
        }
        FileTrees.deleteQuietly(folder.resolve("first"));
        Files.delete(image);
        byte[] read = new byte[2 * SECTOR];
        try (DiskImage disk = open(RootDisk.ofVm(image, ImageFormat.RAW, second))) {
            disk.read(0, MemorySegment.ofArray(read));
        }
        assertThat(read[0]).isEqualTo((byte) 7);
        assertThat(read[SECTOR]).isEqualTo((byte) 7);
    }

    @Test
    void diskThatAFailedStartHasDeleted_comesBackWithoutItsImage() throws IOException {
        byte[] content = new byte[SECTOR];
        content[0] = 7;
        Path image = Files.write(folder.resolve("image"), content);
        DiskConfig root = vm("vm", image);
        Files.delete(image);
        RootDisk.leaveUnnamed(folder.resolve("vm"));
        RootDisk.renew(folder.resolve("vm"));
        byte[] read = new byte[SECTOR];
        try (DiskImage disk = open(root)) {
            disk.read(0, MemorySegment.ofArray(read));
        }
        assertThat(read).isEqualTo(content);
    }

    @Test
    void disksOfAnotherImage_areNotTheSame() throws IOException {
        Path image = image("image");
        DiskConfig _ = vm("first", image);
        DiskConfig _ = vm("second", image);
        DiskConfig _ = vm("other", image("another"));
        Path first = folder.resolve("first");
        assertThat(RootDisk.sameImage(first, folder.resolve("second"))).isTrue();
        assertThat(RootDisk.sameImage(first, folder.resolve("other"))).isFalse();
        assertThat(RootDisk.sameImage(first, Files.createDirectory(folder.resolve("new"))))
                .isTrue();
    }
}
