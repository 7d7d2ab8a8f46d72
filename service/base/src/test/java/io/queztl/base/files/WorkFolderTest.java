package io.queztl.base.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class WorkFolderTest {
    @TempDir Path parent = Path.of("");

    /** As a process leaves it that was killed: the lock's file is there, the lock is not. */
    private Path left(String name) throws Exception {
        Path folder = Files.createDirectories(parent.resolve(name));
        Files.writeString(folder.resolve("disk"), "half");
        Files.createFile(parent.resolve(name + ".lock"));
        return folder;
    }

    @Test
    void foldersOfProcessesThatAreGone_areDeleted() throws Exception {
        Path gone = left("run-gone");
        Path other = left("other-gone");
        Path mine = WorkFolder.make(parent, "run-");
        assertThat(gone).doesNotExist();
        assertThat(parent.resolve("run-gone.lock")).doesNotExist();
        assertThat(other).exists();
        Path second = WorkFolder.make(parent, "run-");
        assertThat(mine).as("of this process").exists();
        FileTrees.deleteQuietly(mine);
        FileTrees.deleteQuietly(second);
        try (var files = Files.list(parent)) {
            assertThat(files.map(f -> f.getFileName().toString()))
                    .containsExactlyInAnyOrder(".lock", "other-gone", "other-gone.lock");
        }
    }

    @Test
    void folderThatItsOwnerCouldNotDelete_goesWithTheNextSweep() throws Exception {
        Path folder = WorkFolder.make(parent, "run-");
        WorkFolder.ended(folder);
        WorkFolder.clean(parent, "run-");
        assertThat(folder).doesNotExist();
    }

    @Test
    void folderOfALivingProcess_staysUntilItIsGone() throws Exception {
        Path folder = left("run-held");
        Process holder =
                new ProcessBuilder(
                                "python3",
                                "-c",
                                "import fcntl, sys; f = open(sys.argv[1], 'w');"
                                        + " fcntl.lockf(f, fcntl.LOCK_EX); print(flush=True);"
                                        + " sys.stdin.read()",
                                folder + ".lock")
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        try {
            assertThat(holder.getInputStream().read()).isEqualTo('\n');
            WorkFolder.clean(parent, "run-");
            assertThat(folder.resolve("disk")).exists();
        } finally {
            holder.destroyForcibly();
        }
        assertThat(holder.waitFor()).isEqualTo(137);
        WorkFolder.clean(parent, "run-");
        assertThat(folder).doesNotExist();
    }

    @Test
    void discardedFolder_isGoneWithWhatOthersHaveLeft() throws Exception {
        Path folder = Files.createDirectories(parent.resolve("kept/inside")).resolveSibling(".");
        Files.writeString(folder.resolve("file"), "text");
        Path left = left(".old-gone");
        WorkFolder.discard(folder.normalize(), ".old-");
        assertThat(left).doesNotExist();
        try (var files = Files.list(parent)) {
            assertThat(files.map(f -> f.getFileName().toString())).containsExactly(".lock");
        }
    }

    @Test
    void foldersWithoutALock_areDeletedWhenTheyAreOld() throws Exception {
        Path fresh = Files.createDirectory(parent.resolve("run-1"));
        Path old = Files.createDirectory(parent.resolve("run-2"));
        Instant before = Instant.now().minus(Duration.ofDays(2));
        Files.setLastModifiedTime(old, FileTime.from(before));
        WorkFolder.clean(parent, "run-");
        assertThat(fresh).exists();
        assertThat(old).doesNotExist();
    }
}
