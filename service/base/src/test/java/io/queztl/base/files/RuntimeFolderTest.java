package io.queztl.base.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RuntimeFolderTest {
    @TempDir Path folder = Path.of("");

    private static Path of(Map<String, String> environment) {
        return RuntimeFolder.of(new Home(environment)).path();
    }

    @Test
    void variableThatNamesNoFolder_isIgnored() {
        assertThat(of(Map.of("XDG_RUNTIME_DIR", folder.toString()))).hasParentRaw(folder);
        assertThat(of(Map.of("XDG_RUNTIME_DIR", folder + "/missing"))).isEqualTo(of(Map.of()));
    }
}
