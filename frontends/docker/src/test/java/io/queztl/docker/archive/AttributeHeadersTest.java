package io.queztl.docker.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AttributeHeadersTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 511, 65_536})
    void entriesWithAttributes_areCollectedWithoutTheirData(int step) throws IOException {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        String marked = "marked" + "d".repeat(120);
        try (TarArchiveOutputStream tar = DiskFolder.archive(archive)) {
            for (String name : List.of("plain", marked, "plain" + "n".repeat(120))) {
                if (name.equals(marked)) {
                    TarAttributes.write(Map.of("user.a", new byte[] {'b'}), tar);
                }
                TarArchiveEntry entry = new TarArchiveEntry(name);
                entry.setSize(700);
                tar.putArchiveEntry(entry);
                tar.write("x".repeat(700).getBytes(StandardCharsets.US_ASCII));
                tar.closeArchiveEntry();
            }
        }
        AttributeHeaders scanned =
                new AttributeHeaders(new ByteArrayInputStream(archive.toByteArray()));
        ByteArrayOutputStream passed = new ByteArrayOutputStream();
        for (byte[] part; (part = scanned.readNBytes(step)).length > 0; ) {
            passed.writeBytes(part);
        }

        assertThat(passed.toByteArray()).isEqualTo(archive.toByteArray());
        assertThat(new String(scanned.collected(), StandardCharsets.ISO_8859_1))
                .hasSize(5 * 512)
                .contains("SCHILY.xattr.user.a=b", marked)
                .doesNotContain("plain", "xx");
    }
}
