package io.queztl.images.archive;

import static io.queztl.images.archive.ArchiveTools.assume;
import static io.queztl.images.archive.ArchiveTools.bytes;
import static io.queztl.images.archive.ArchiveTools.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** File systems as mtools and blkid see them. */
class FatWriterTest {
    private static final long MIB = 1 << 20;

    @TempDir Path folder = Path.of("");

    private Path write(long start, long size, Map<String, byte[]> files) throws IOException {
        Path file = folder.resolve("fat");
        try (FileChannel out =
                FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            FatWriter.write(out, start, size, "LABEL", files);
        }
        try (var whole = new RandomAccessFile(file.toFile(), "rw")) {
            whole.setLength(start + size);
        }
        return file;
    }

    @Test
    void filesInFolders_areWhatMtoolsRead() throws Exception {
        assume("mcopy");
        Map<String, byte[]> files =
                Map.of(
                        "EFI/BOOT/BOOTX64.EFI",
                        bytes(300_001),
                        "EFI/DEBIAN/GRUB.CFG",
                        bytes(2048),
                        "EFI/EMPTY",
                        new byte[0],
                        "README",
                        bytes(1));
        for (long size : new long[] {15 * MIB, 100 * MIB}) {
            String image = write(MIB, size, files) + "@@1M";
            for (Map.Entry<String, byte[]> each : files.entrySet()) {
                assertThat(run("mtype", "-i", image, "::/" + each.getKey()))
                        .isEqualTo(each.getValue());
            }
            String list = new String(run("mdir", "-/", "-i", image, "::"), StandardCharsets.UTF_8);
            assertThat(list).contains("Volume in drive : is LABEL", "BOOTX64  EFI    300001");
            Files.delete(folder.resolve("fat"));
        }
    }

    @Test
    void kind_isWhatBlkidSays() throws Exception {
        assume("blkid");
        Path file = write(0, 15 * MIB, Map.of("A", bytes(3)));
        String said = new String(run("blkid", "-p", file.toString()), StandardCharsets.UTF_8);
        assertThat(said).contains("LABEL=\"LABEL\"", "VERSION=\"FAT16\"", "TYPE=\"vfat\"");
    }

    @Test
    void whatCannotBe_isRefused() {
        Map<String, byte[]> large = Map.of("A", bytes(15 << 20));
        assertThatThrownBy(() -> write(0, 15 * MIB, large)).hasMessageContaining("do not fit");
        assertThatThrownBy(() -> write(0, MIB, Map.of()))
                .hasMessageContaining("invalid FAT16 size");
        assertThatThrownBy(() -> write(0, 15 * MIB, Map.of("small", bytes(1))))
                .hasMessageContaining("invalid file name");
    }
}
