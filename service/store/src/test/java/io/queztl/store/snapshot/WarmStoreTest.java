package io.queztl.store.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.CacheFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WarmStoreTest {
    @TempDir private Path folder = Path.of("");
    private WarmStore store = new WarmStore(new CacheFolder(folder));

    @BeforeEach
    void open() {
        store = new WarmStore(new CacheFolder(folder));
    }

    private void keep(String text, int bytes) throws Exception {
        store.<IOException>keep(
                text,
                machine -> {
                    Files.createDirectory(machine);
                    byte[] content = new byte[bytes];
                    content[0] = 1;
                    Files.write(machine.resolve("memory"), content);
                });
    }

    private List<String> files() throws IOException {
        try (var files = Files.list(folder.resolve("warm"))) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> !name.equals(".lock"))
                    .toList();
        }
    }

    @Test
    void machine_isFoundByAllThatItWasMadeOf() throws Exception {
        assertThat(store.find("a\nb")).isNull();
        keep("a\nb", 5);
        assertThat(store.find("a\nb")).isNotNull().isDirectoryContaining("glob:**/memory");
        assertThat(store.find("a\nc")).isNull();
        store.discard("a\nb");
        assertThat(store.find("a\nb")).isNull();
        assertThat(files()).isEmpty();
    }

    @Test
    void anotherTextOfTheSameName_isNotFound_andReplaced() throws Exception {
        keep("a", 5);
        Path made = folder.resolve("warm").resolve(files().getFirst()).resolve("made-of");
        Files.writeString(made, "b");
        assertThat(store.find("a")).isNull();
        keep("a", 7);
        assertThat(store.find("a")).isNotNull();
    }

    @Test
    void second_leavesTheFirst() throws Exception {
        keep("a", 5);
        keep("a", 7);
        Path found = Objects.requireNonNull(store.find("a"));
        assertThat(found.resolve("memory")).hasSize(5);
    }

    @Test
    void failedWork_leavesNothing() throws Exception {
        assertThatThrownBy(() ->
                        store.<IOException>keep(
                                "a",
                                machine -> {
                                    Files.createDirectory(machine);
                                    throw new IOException("full");
                                }))
                .hasMessage("full");
        assertThat(store.find("a")).isNull();
        assertThat(files()).isEmpty();
    }

    @Test
    void whatWasNotUsedForLongest_goesFirst() throws Exception {
        for (String text : List.of("a", "b", "c")) {
            keep(text, 10_000);
        }
        try (var all = Files.walk(folder.resolve("warm"))) {
            for (Path made : all.filter(file -> file.endsWith("made-of")).toList()) {
                int age = 'd' - Files.readString(made).charAt(0);
                Instant then = Instant.now().minusSeconds(100L * age);
                Files.setLastModifiedTime(made, FileTime.from(then));
            }
        }
        assertThat(store.find("a")).isNotNull();
        store.shrink(25_000);
        assertThat(store.find("a")).isNotNull();
        assertThat(store.find("b")).isNull();
        assertThat(store.find("c")).isNotNull();
    }

    /** A disk of an image takes no room as long as that is there, and is of no use without it. */
    @Test
    void machineOfAnImage_goesWithIt() throws Exception {
        Path image = Files.write(folder.resolve("image"), new byte[100_000]);
        store.<IOException>keep(
                "a",
                machine -> {
                    Files.createDirectory(machine);
                    Files.createLink(machine.resolve("disk0.base.raw"), image);
                });
        store.shrink(10_000);
        assertThat(store.find("a")).isNotNull();
        Files.delete(image);
        store.shrink();
        assertThat(store.find("a")).isNull();
    }
}
