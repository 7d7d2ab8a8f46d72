package io.queztl.testcontainers;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EngineTest {
    @TempDir Path folder = Path.of("");

    private Path jdk(String version) throws IOException {
        Path home = Files.createDirectories(folder.resolve(version));
        Files.writeString(
                home.resolve("release"),
                "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"%s\"\n".formatted(version));
        return home;
    }

    @Test
    void engine_runsOnAJavaThatIsNewEnough() throws IOException {
        Path old = jdk("17.0.9");
        Path fresh = jdk("25.0.1");
        Map<String, String> environment =
                Map.of("JAVA_HOME", old.toString(), "JAVA_HOME_25_X64", fresh.toString());
        assertThat(Engine.java(null, old, environment, List.of())).isEqualTo(fresh);
        assertThat(Engine.java(null, fresh, Map.of(), List.of())).isEqualTo(fresh);
        assertThat(Engine.java(null, old, Map.of(), List.of())).isNull();
        List<Path> folders = List.of(fresh.resolve("missing"), fresh.resolve("..").normalize());
        assertThat(Engine.java(null, old, Map.of(), folders)).isEqualTo(fresh);
        assertThat(Engine.java(old.toString(), fresh, environment, List.of())).isNull();
    }
}
