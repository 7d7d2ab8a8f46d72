package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.RbdName;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import org.junit.jupiter.api.Test;

class RbdMetadataTest {
    private static final RbdName DISK = new RbdName("vms", "", "root", null, null, null);

    @Test
    void metadataOfVersion1_isRead_andANewerOneRefused() throws IOException {
        Properties stored = new Properties();
        try (Reader in =
                Files.newBufferedReader(
                        Path.of("../../testing/e2e/fixtures/bdf240bc/rbd-metadata.properties"))) {
            stored.load(in);
        }
        assertThat(RbdMetadata.read(stored::getProperty, DISK))
                .isEqualTo(Map.of("config.json", "{\"os\":\"linux\"}"));

        stored.setProperty("queztl.image", "2" + stored.getProperty("queztl.image").substring(1));
        assertThatThrownBy(() -> RbdMetadata.read(stored::getProperty, DISK))
                .hasMessageContaining("of a newer Queztl");
    }
}
