package io.queztl.guests.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KernelStoreTest {
    @Test
    void firstChange_createsAPrivateDataFolder(@TempDir Path data) throws IOException {
        KernelStore store = KernelStore.of(new Home(Map.of("XDG_DATA_HOME", data.toString())));
        store.choose(KernelStore.STOCK);
        assertThat(Files.getPosixFilePermissions(data.resolve("queztl")))
                .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }
}
