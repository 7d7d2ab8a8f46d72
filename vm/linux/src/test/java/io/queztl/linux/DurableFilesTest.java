package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableFilesTest {
    @TempDir Path folder;

    @Test
    void write_replacesTheFileAndKeepsItPrivate() throws IOException {
        Path file = Files.writeString(folder.resolve("a"), "old");
        DurableFiles.write(file, "new");
        assertThat(file).hasContent("new");
        assertThat(Files.getPosixFilePermissions(file))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
        assertThat(folder.toFile().list()).containsExactly("a");
    }

    @Test
    void failedWrite_leavesNoTemporaryFile() throws IOException {
        Path taken = Files.createDirectory(folder.resolve("a"));
        assertThatThrownBy(() -> DurableFiles.write(taken, "x")).isInstanceOf(IOException.class);
        assertThat(folder.toFile().list()).containsExactly("a");
    }

    @Test
    void interruptedThread_stillWritesAndStaysInterrupted() throws IOException {
        Thread.currentThread().interrupt();
        DurableFiles.write(folder.resolve("a"), "x");
        assertThat(Thread.interrupted()).isTrue();
        assertThat(folder.resolve("a")).hasContent("x");
    }

    @Test
    void createOfATakenName_keepsTheFirstFile() throws IOException {
        assertThat(DurableFiles.create(folder.resolve("a"), new byte[] {'1'})).isTrue();
        assertThat(DurableFiles.create(folder.resolve("a"), new byte[] {'2'})).isFalse();
        assertThat(folder.resolve("a")).hasContent("1");
        assertThat(folder.toFile().list()).containsExactly("a");
    }

    @Test
    void publish_movesATreeWithDanglingLinksAndRefusesATakenName() throws IOException {
        Path part = DurableFiles.createFolders(folder.resolve("work/deep/part"));
        Files.writeString(part.resolve("file"), "x");
        Files.createSymbolicLink(part.resolve("link"), Path.of("nowhere"));
        DurableFiles.publish(part, folder.resolve("entry"));
        assertThat(folder.resolve("entry/file")).hasContent("x");
        Files.createDirectory(part);
        assertThatThrownBy(() -> DurableFiles.publish(part, folder.resolve("entry")))
                .isInstanceOf(FileAlreadyExistsException.class);
    }

    @Test
    void fileSystemThatCannotSyncFolders_isNoError() throws IOException {
        assertThatThrownBy(() -> DurableFiles.sync(Path.of("/proc/sys")))
                .isInstanceOf(IOException.class);
        DurableFiles.syncFolder(Path.of("/proc/sys"));
        assertThatThrownBy(() -> DurableFiles.syncFolder(folder.resolve("missing")))
                .isInstanceOf(IOException.class);
    }
}
