package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DebArchiveTest {
    @TempDir Path folder;

    private Path deb() throws IOException {
        Map<String, byte[]> files = new LinkedHashMap<>();
        files.put("boot/config-1", "config".getBytes(US_ASCII));
        files.put("boot/vmlinuz-1", "the kernel".getBytes(US_ASCII));
        return DebFile.write(folder.resolve("test.deb"), ".xz", files);
    }

    @Test
    void extract_fileInPackage_isWritten() throws IOException {
        Path target = folder.resolve("kernel");
        new DebArchive(deb()).extract(n -> n.startsWith("boot/vmlinuz-"), "kernel", target);
        assertThat(target).hasContent("the kernel");
    }

    @Test
    void zstd_withALargeWindow_isRead_andDamageIsAnIoError() throws IOException {
        // One frame with a window of 128 MiB, as 'zstd --long' makes, and one raw block.
        byte[] frame = HexFormat.of().parseHex("28b52ffd" + "0088" + "110000" + "6f6b");
        assertThat(DebArchive.uncompressed("a.zst", new ByteArrayInputStream(frame)))
                .hasContent("ok");
        frame[6] = 0x17; // a reserved type of block
        assertThatThrownBy(() ->
                        DebArchive.uncompressed("a.zst", new ByteArrayInputStream(frame)).read())
                .isInstanceOf(IOException.class);
    }

    @Test
    void extract_noSuchFile_saysSoAndLeavesNothing() throws IOException {
        DebArchive archive = new DebArchive(deb());
        assertThatThrownBy(() -> archive.extract("x"::equals, "kernel", folder.resolve("k")))
                .isInstanceOf(IOException.class)
                .hasMessage("test.deb does not contain kernel");
        assertThat(folder).isDirectoryNotContaining(p -> !p.toString().endsWith(".deb"));
    }

    @Test
    void extract_truncatedPackage_failsAndLeavesNothing() throws IOException {
        byte[] whole = Files.readAllBytes(deb());
        for (int length = 0; length < whole.length - 1; length += 7) {
            Path cut = folder.resolve("cut.deb");
            Files.write(cut, Arrays.copyOf(whole, length));
            Path target = folder.resolve("k");
            try {
                new DebArchive(cut).extract(n -> n.contains("vmlinuz"), "kernel", target);
                // Only the padding and the checks after the file were cut off.
                assertThat(target).hasContent("the kernel");
                Files.delete(target);
            } catch (IOException e) {
                assertThat(target).doesNotExist();
            }
        }
    }
}
