package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class AotCacheTest {
    @TempDir Path folder = Path.of("");
    private Path cache = Path.of("");

    @BeforeEach
    void name() {
        cache = folder.resolve("1.aot");
        System.setProperty("queztl.aot", cache.toString());
    }

    @AfterEach
    void forget() {
        System.clearProperty("queztl.aot");
        System.clearProperty("queztl.script");
    }

    @Test
    void otherProcesses_useWhatIsThere() throws Exception {
        List<String> command = new ArrayList<>(List.of("java", "-m", "x"));
        AotCache.addTo(command);
        assertThat(command).hasSize(3);
        Files.writeString(cache, "cache");
        AotCache.addTo(command);
        AotCache.addTo(command);
        assertThat(command)
                .startsWith("java", "-XX:AOTCache=" + cache)
                .endsWith("-m", "x")
                .hasSize(4);
    }

    @Test
    @Timeout(60)
    void missingCache_isMadeOnce() throws Exception {
        Path script = folder.resolve("script");
        Path said = folder.resolve("said");
        Files.writeString(script, "#!/bin/sh\necho \"$XDG_RUNTIME_DIR $@\" >>%s\n".formatted(said));
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
        System.setProperty("queztl.script", script.toString());
        AotCache.make(new Home(System.getenv()), 0, 0);
        AotCache.make(new Home(System.getenv()), 0, 0);
        await("the training run").until(() -> Files.exists(said) && Files.size(said) > 0);
        assertThat(Files.readString(said)).endsWith(" run -m 128M --exec true\n").hasLineCount(1);
        // The folder of its own goes with it.
        Path runtime = Path.of(Files.readString(said).split(" ")[0]);
        await("the deletion of its folder").until(() -> !Files.exists(runtime));
    }
}
