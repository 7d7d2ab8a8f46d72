package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.linux.HostFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class RawImageTest {
    @TempDir private Path folder = Path.of("");

    private Path file() throws IOException {
        return Files.write(folder.resolve("disk.raw"), new byte[8192]);
    }

    @Test
    void write_isReadBack() throws IOException {
        try (DiskImage image = Images.open(file(), ImageFormat.RAW, ImageOptions.WRITABLE)) {
            image.write(1000, MemorySegment.ofArray(new byte[] {1, 2, 3}));
            image.flush();
            byte[] back = new byte[5];
            image.read(999, MemorySegment.ofArray(back));
            assertThat(back).containsExactly(0, 1, 2, 3, 0);
            assertThatThrownBy(() -> image.read(8190, MemorySegment.ofArray(back)))
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void secondWriter_isRefused() throws IOException {
        Path file = file();
        try (DiskImage first = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            assertThat(first.readOnly()).isFalse();
            assertThatThrownBy(() -> Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE))
                    .hasMessageContaining("in use");
            assertThatThrownBy(() -> Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY))
                    .hasMessageContaining("in use");
        }
        Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE).close();
    }

    @Test
    void readers_share() throws IOException {
        Path file = file();
        try (DiskImage first = Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY);
                DiskImage second = Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY)) {
            assertThat(first.size()).isEqualTo(second.size());
            assertThatThrownBy(() -> Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE))
                    .hasMessageContaining("in use");
        }
    }

    @Test
    void resize_changesTheSize() throws IOException {
        try (DiskImage image = Images.open(file(), ImageFormat.RAW, ImageOptions.WRITABLE)) {
            image.resize(1 << 20);
            byte[] back = new byte[10];
            image.read((1 << 20) - 10, MemorySegment.ofArray(back));
            assertThat(back).containsOnly(0);
        }
    }

    @ParameterizedTest
    @EnumSource(
            value = ImageFormat.class,
            names = {"RAW", "QCOW2"})
    void imageMadeShorterByOthers_failsInsteadOfZeroes(ImageFormat format) throws IOException {
        assumeTrue(HostFile.available(), "lengths are watched on Linux");
        Path file = folder.resolve("cut");
        Images.create(file, format, 1 << 20, 4096, 3);
        byte[] data = new byte[1 << 20];
        Arrays.fill(data, (byte) 7);
        try (DiskImage image = Images.open(file, format, ImageOptions.WRITABLE)) {
            image.write(0, MemorySegment.ofArray(data));
            image.flush();
            try (FileChannel other = FileChannel.open(file, StandardOpenOption.WRITE)) {
                other.truncate(64 << 10);
            }
            MemorySegment last = MemorySegment.ofArray(new byte[4096]);
            assertThatThrownBy(() -> image.write(data.length - 4096, last))
                    .hasMessageContaining("was truncated");
            assertThatThrownBy(() -> image.read(data.length - 4096, last))
                    .hasMessageContaining("was truncated");
            assertThatThrownBy(image::flush).hasMessageContaining("was truncated");
        } catch (ImageException e) {
            assertThat(e).as("closing").hasMessageContaining("was truncated");
        }
        assertThat(Files.size(file)).as("no hole is put behind it").isEqualTo(64 << 10);
    }

    @Test
    void holes_areKnownWithoutReading() throws IOException {
        assumeTrue(HostFile.available(), "holes are looked for on Linux");
        Path file = folder.resolve("sparse");
        Images.createRaw(file, 8L << 30);
        try (DiskImage image = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            image.write(5L << 30, MemorySegment.ofArray(new byte[] {1}));
            assertThat(image.zeroRun(0, 8L << 30)).isEqualTo(5L << 30);
            assertThat(image.zeroRun(5L << 30, 100)).isZero();
            assertThat(image.zeroRun(6L << 30, 2L << 30)).isEqualTo(2L << 30);
        }
        Path over = folder.resolve("over");
        Images.createOverlay(over, file, ImageFormat.RAW);
        try (DiskImage image = Images.open(over, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            assertThat(image.zeroRun(0, 8L << 30)).isEqualTo(5L << 30);
        }
    }

    @Test
    void imageMadeAsQcow2_isNotWrittenAsRaw() throws IOException {
        Path file = folder.resolve("disk");
        Images.createQcow2(file, 1 << 20, 4096, 3);
        assumeTrue(Images.record(file, ImageFormat.QCOW2), "attributes of files are needed");
        assertThatThrownBy(() -> Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE))
                .hasMessageContaining("was created as qcow2");
        Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY).close();
        assertThat(FormatRule.doubt(file.toString(), ImageFormat.RAW, true))
                .contains("looks like qcow2");
        // Overwritten by something else, the record is old.
        Files.write(file, new byte[8192]);
        Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE).close();
        assertThat(Images.recorded(file)).isEqualTo(ImageFormat.RAW);
    }

    @Test
    void guestThatWritesAQcow2Header_bootsAgainFromItsRawDisk() throws IOException {
        Path other = folder.resolve("other");
        Images.createQcow2(other, 1 << 20, 4096, 3);
        byte[] header = Files.readAllBytes(other);
        Path file = folder.resolve("guest.raw");
        Images.createRaw(file, 1 << 20);
        try (DiskImage image = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            image.write(0, MemorySegment.ofArray(header));
        }
        if (Images.recorded(file) == ImageFormat.RAW) {
            assertThat(FormatRule.find(file.toString())).isEqualTo(ImageFormat.RAW);
            assertThat(FormatRule.doubt(file.toString(), ImageFormat.RAW, true)).isNull();
        }
        Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE).close();
    }

    @Test
    void names_sayTheFormatOfNewImages() throws IOException {
        assertThat(FormatRule.ofName("/a.b/new.raw")).isEqualTo(ImageFormat.RAW);
        assertThat(FormatRule.ofName("NEW.QCOW2")).isEqualTo(ImageFormat.QCOW2);
        assertThat(FormatRule.ofName("/a.raw/disk")).isNull();
        assertThat(FormatRule.ofName("disk.img")).isNull();
        assertThatThrownBy(() -> FormatRule.ofName("disk.vmdk"))
                .hasMessageContaining("specify raw");
    }

    @Test
    void deletedImage_isSaidToBeLost() throws IOException {
        assumeTrue(HostFile.available(), "open files are looked at on Linux");
        Path file = file();
        try (DiskImage image = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            assertThat(image.deleted()).isNull();
            Files.delete(file);
            assertThat(image.deleted()).contains(file.toString()).contains("cp /proc/");
        }
    }

    @Test
    void writer_holdsTheKernelsLock(@TempDir Path own) throws IOException {
        Path file = own.resolve("locked.raw");
        Images.createRaw(file, 1 << 20);
        String inode = ":" + Files.getAttribute(file, "unix:ino") + " ";

        try (DiskImage _ = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            assertThat(Files.readAllLines(Path.of("/proc/locks")))
                    .anyMatch(line -> line.contains(" WRITE ") && line.contains(inode));
        }
    }
}
