package io.queztl.store.snapshot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.store.transfer.TreeFile;
import io.queztl.store.transfer.TreeReceiver;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SavedContainerTest {
    /** From a ready snapshot; the files that every snapshot has are left out. */
    private static final Path FIXTURE = Path.of("fixtures/saved-container-1");

    private static final String TOKEN = "4ceb8876-821b-4d89-858e-772bd18bfa9b\n";

    @TempDir Path folder = Path.of("");

    @Test
    void version1_opens() throws IOException {
        SavedContainer saved = SavedContainer.read(FIXTURE);
        assertThat(saved.container()).isNull();
        assertThat(saved.hostName()).isEqualTo("queztl-ready");
        assertThat(saved.volumes()).containsExactly("queztl-volume-0");
        assertThat(saved.checksums()).containsAllEntriesOf(SavedContainer.checksumsOf(FIXTURE));

        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        SavedContainer.replayOutput(FIXTURE, out, errors);
        assertThat(out.toString(UTF_8)).isEqualTo(TOKEN);
        assertThat(errors.toString(UTF_8)).isEqualTo("err\n");

        try (TreeReceiver volume = TreeReceiver.ofTree(folder)) {
            TreeFile.read(SavedContainer.volume(FIXTURE, 0), volume);
        }
        assertThat(folder.resolve("index.html")).hasContent(TOKEN);
    }

    @Test
    void truncatedVolume_isRefused() throws IOException {
        byte[] whole = Files.readAllBytes(SavedContainer.volume(FIXTURE, 0));
        Path file = Files.write(folder.resolve("part"), Arrays.copyOf(whole, whole.length - 4));
        try (TreeReceiver volume = TreeReceiver.ofTree(folder)) {
            assertThatThrownBy(() -> TreeFile.read(file, volume)).isInstanceOf(IOException.class);
        }
    }
}
