package io.queztl.store.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.files.Home;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VolumeStoreTest {
    @TempDir Path home = Path.of("");

    private VolumeStore store() {
        return VolumeStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())));
    }

    @Test
    void volume_isKeptUntilItIsDeleted() throws Exception {
        assertThat(store().list()).isEmpty();
        VolumeInfo made = store().create("data", Map.of("a", "b"));
        Path file = Files.writeString(made.folder().resolve("file"), "kept");
        assertThat(store().create("data", Map.of())).as("the same one").isEqualTo(made);
        assertThat(store().list()).containsExactly(made);
        assertThat(file).hasContent("kept");
        store().remove(made);
        assertThat(store().find("data")).isNull();
        assertThat(file).doesNotExist();
        assertThatThrownBy(() -> store().get("data")).hasMessageContaining("no volume 'data'");
        for (String wrong : List.of("", "../data", "a/b", ".new-1", "-f")) {
            assertThatThrownBy(() -> store().create(wrong, Map.of()))
                    .as(wrong)
                    .hasMessageContaining("invalid volume name");
        }
    }
}
