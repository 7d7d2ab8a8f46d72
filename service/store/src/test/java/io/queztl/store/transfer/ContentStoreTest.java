package io.queztl.store.transfer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ContentStoreTest {
    @TempDir Path folder;
    private ContentStore store;

    @BeforeEach
    void open() {
        store = ContentStore.of(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
    }

    private Path file(String name, String text) throws IOException {
        return Files.writeString(folder.resolve(name), text);
    }

    @Test
    void digest_isThatOfTheFormat() throws IOException {
        assertThat(store.identify(file("a", "abc")).digest())
                .isEqualTo("a595213f678e61a52698c10a1a384a52dd31784e19bc9af7b8915b69f9633625");
    }

    @Test
    void holesAndZeros_haveOneDigest() throws IOException {
        Path dense = Files.write(folder.resolve("dense"), new byte[100_000]);
        Path sparse = folder.resolve("sparse");
        try (RandomAccessFile file = new RandomAccessFile(sparse.toFile(), "rw")) {
            file.setLength(100_000);
            assertThat(store.identify(sparse).digest()).isEqualTo(store.identify(dense).digest());
            file.setLength(100_001);
            assertThat(store.identify(sparse).digest())
                    .isNotEqualTo(store.identify(dense).digest());
        }
    }

    @Test
    void fileWithTheSameSizeAndTime_isNotReadAgain() throws IOException {
        Path file = file("a", "one");
        FileTime time = Files.getLastModifiedTime(file);
        Content content = store.identify(file);
        Files.setLastModifiedTime(file("a", "two"), time);
        assertThat(store.identify(file).digest()).isEqualTo(content.digest());
    }

    @Test
    void entryModifiedThroughAnotherLink_isDropped() throws IOException {
        Path file = file("a", "one");
        Content content = store.identify(file);
        store.offer(file, content);
        assertThat(store.has(content)).isTrue();
        file("a", "other");
        assertThat(store.has(content)).isFalse();
    }

    @Test
    void receivedFileWithAnotherDigest_isRefused() throws IOException {
        Content content = store.identify(file("a", "one"));
        Path work = store.workFolder();
        Path received = Files.writeString(work.resolve("file"), "two");
        assertThatThrownBy(() -> store.add(received, content)).hasMessageContaining("SHA-256");
        assertThat(store.has(content)).isFalse();
        FileTrees.deleteQuietly(work);
    }

    @Test
    void place_linksOnlyWhatHasTheRequestedTime() throws IOException {
        Path file = file("a", "one");
        Content content = store.identify(file);
        store.offer(file, content);
        store.place(content, folder.resolve("vm/linked"));
        store.place(new Content(content.digest(), 0, 1_000_000), folder.resolve("vm/older"));

        assertThat(Files.isSameFile(file, folder.resolve("vm/linked"))).isTrue();
        assertThat(folder.resolve("vm/older")).hasContent("one");
        assertThat(Files.getLastModifiedTime(folder.resolve("vm/older")).toMillis()).isEqualTo(1);
    }

    @Test
    void collect_deletesOnlyOldEntriesWithoutAUser() throws IOException {
        Path file = file("a", "one");
        Content content = store.identify(file);
        store.offer(file, content);
        store.collect(Instant.now().plusSeconds(60));
        Files.delete(file);
        store.collect(Instant.now().minusSeconds(600));
        assertThat(store.has(content)).isTrue();
        store.collect(Instant.now().plusSeconds(60));
        assertThat(store.has(content)).isFalse();
    }
}
