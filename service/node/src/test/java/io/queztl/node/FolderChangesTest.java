package io.queztl.node;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FolderChangesTest {
    @TempDir Path root;

    @Test
    void eachReplacementOfAFile_opensTheLatchesOfItsFolderOnly() throws Exception {
        Path folder = Files.createDirectory(root.resolve("watched"));
        CountDownLatch other = next(Files.createDirectory(root.resolve("other")));

        for (int round = 0; round < 200; round++) {
            Path draft = Files.writeString(root.resolve("draft"), "new");
            CountDownLatch first = next(folder);
            CountDownLatch second = next(folder);
            Files.move(draft, folder.resolve("file"), StandardCopyOption.ATOMIC_MOVE);
            assertOpens(first);
            assertOpens(second);
        }
        assertThat(other.getCount()).isOne();
    }

    @Test
    void deletedFolder_opensItsLatchAndGetsNoOther() throws Exception {
        Path folder = Files.createDirectory(root.resolve("watched"));
        CountDownLatch change = next(folder);

        Files.delete(folder);
        assertOpens(change);
        assertThat(FolderChanges.next(folder)).isNull();
    }

    private static CountDownLatch next(Path folder) {
        return requireNonNull(FolderChanges.next(folder));
    }

    private static void assertOpens(CountDownLatch latch) throws InterruptedException {
        assertThat(latch.await(1, TimeUnit.MINUTES)).isTrue();
    }
}
