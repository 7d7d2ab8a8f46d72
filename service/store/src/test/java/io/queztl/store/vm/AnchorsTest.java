package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AnchorsTest {
    @TempDir Path folder = Path.of("");

    private Anchors anchors() {
        return Anchors.of(new Home(Map.of("XDG_RUNTIME_DIR", folder.toString())));
    }

    @Test
    void record_isListedUntilWithdrawn() throws Exception {
        assertThat(anchors().list()).isEmpty();

        anchors().record("id", "web", 3, 1000);
        anchors().record("id", "web", 2, 1000);
        assertThat(anchors().list()).extracting(Anchors.Entry::connections).containsExactly(2);

        anchors().withdraw();
        assertThat(anchors().list()).isEmpty();
    }

    @Test
    void recordOfAnEarlierProcessWithThisId_isDeleted_andADamagedOneIgnored() throws Exception {
        anchors().record("id", "web", 1, 1000);
        Path stale = folder.resolve("queztl/anchors/" + ProcessHandle.current().pid() + ".json");
        Files.writeString(
                stale,
                """
                {"vmId": "id", "vmName": "web", "pid": %d, "started": -1, "connections": 1,
                 "deadlineMillis": 1000}
                """
                        .formatted(ProcessHandle.current().pid()));
        Files.writeString(stale.resolveSibling("0.json"), "[");

        assertThat(anchors().list()).isEmpty();
        assertThat(stale).doesNotExist();
    }

    @Test
    void recordWithoutAVersion_isRead_andANewerOneLeftAlone() throws Exception {
        anchors().record("id", "web", 1, 1000);
        String released =
                Files.readString(Path.of("../../testing/e2e/fixtures/bdf240bc/anchor.json"))
                        .replaceFirst("(\"started\": *)[0-9]+", "$1-1");
        Path old = Files.writeString(folder.resolve("queztl/anchors/1.json"), released);
        Path newer =
                Files.writeString(
                        old.resolveSibling("2.json"), released.replace("{", "{\"version\":2,"));

        assertThat(anchors().list()).hasSize(1);
        assertThat(old).as("understood, and found to be stale").doesNotExist();
        assertThat(newer).exists();
    }
}
