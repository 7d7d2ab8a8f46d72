package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WatchedFileTest {
    @TempDir Path folder = Path.of("");

    private final List<List<String>> seen = new ArrayList<>();

    private void replace(Path file, String text) throws IOException {
        Path draft = Files.writeString(folder.resolve("draft"), text);
        Files.setLastModifiedTime(draft, FileTime.fromMillis(1000));
        Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
    }

    @Test
    void replacementWithTheSameTimeAndSize_isRead_andAnUnchangedFileIsNot() throws IOException {
        Path file = folder.resolve("hosts");
        WatchedFile watched = new WatchedFile(file, 0);
        for (String text : List.of("one", "two")) {
            replace(file, text);
            watched.whenChanged(seen::add);
            watched.whenChanged(seen::add);
        }
        assertThat(seen).containsExactly(List.of("one"), List.of("two"));
    }

    @Test
    void fileThatIsMissingOrTooLarge_keepsItsLastContent_untilItIsBack() throws IOException {
        Path file = Files.writeString(folder.resolve("hosts"), "one");
        WatchedFile watched = new WatchedFile(file, 0);
        watched.whenChanged(seen::add);
        Files.delete(file);
        watched.whenChanged(seen::add);
        replace(file, "x".repeat(2 << 20));
        watched.whenChanged(seen::add);
        replace(file, "");
        watched.whenChanged(seen::add);
        assertThat(seen).containsExactly(List.of("one"), List.of());
    }
}
