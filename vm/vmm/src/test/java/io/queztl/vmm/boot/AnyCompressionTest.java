package io.queztl.vmm.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Data that do not say how they are compressed but by their bytes. */
class AnyCompressionTest {
    private static byte[] open(byte[]... parts) throws IOException {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            all.writeBytes(part);
        }
        return AnyCompression.open(new ByteArrayInputStream(all.toByteArray())).readAllBytes();
    }

    @ParameterizedTest
    @EnumSource(Compression.class)
    void eachCompression_isSeen(Compression compression) throws Exception {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < 1000; i++) {
            lines.append("line ").append(i).append('\n');
        }
        byte[] data = lines.toString().getBytes(StandardCharsets.US_ASCII);
        assertThat(open(TestKernels.pack(compression, data))).isEqualTo(data);
    }

    /** Tools that can seek in layers write many members, and zstd frames that are to be skipped. */
    @Test
    void severalMembers_areOneStream() throws Exception {
        byte[] a = "a".repeat(700).getBytes(StandardCharsets.US_ASCII);
        byte[] b = "b".repeat(700).getBytes(StandardCharsets.US_ASCII);
        byte[] both = open(a, b);
        for (Compression each : new Compression[] {Compression.GZIP, Compression.ZSTD}) {
            assertThat(open(TestKernels.pack(each, a), TestKernels.pack(each, b))).isEqualTo(both);
        }
        byte[] skipped = {0x5e, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3};
        byte[] packed = TestKernels.pack(Compression.ZSTD, a);
        assertThat(open(skipped, packed, skipped, TestKernels.pack(Compression.ZSTD, b), skipped))
                .isEqualTo(both);
    }

    @Test
    void plainData_stayAsTheyAre() throws Exception {
        assertThat(open()).isEmpty();
        assertThat(open(new byte[1024])).hasSize(1024).containsOnly(0);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
            tar.putArchiveEntry(new TarArchiveEntry("BZh91AY"));
            tar.closeArchiveEntry();
        }
        assertThat(open(bytes.toByteArray())).isEqualTo(bytes.toByteArray());
    }
}
