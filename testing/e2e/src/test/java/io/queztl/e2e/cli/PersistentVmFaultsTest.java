package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.runner.ExitStatus;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A persistent VM with a volume, whose surroundings change under it. */
@LongTest
class PersistentVmFaultsTest extends OwnFoldersFixture {
    @BeforeEach
    void runVm() throws Exception {
        own.done("volume", "create", "v");
        String share = "--share=" + folder.resolve("queztl/volumes/v/_data") + ":x";
        String kernel = "--kernel=" + TinyKernel.LOOP.write(folder);
        own.done("run", "-d", "--name=a", "--memory=16M", share, kernel);
    }

    @Test
    void movedDataFolder_keepsTheVolumeInUseAndTheVmStarts() throws Exception {
        own.done("stop", "--force", "a");
        own.run("wait", "a");
        OwnFolders moved = new OwnFolders(Files.createDirectory(folder.resolve("moved")));
        Path data = Files.move(folder.resolve("queztl"), moved.folder().resolve("queztl"));
        try {
            assertThat(data.resolve("vms/names/a/spec.json"))
                    .content()
                    .contains("\"volume\":\"v\"");
            moved.refused(ExitStatus.REFUSED, "in use by a", "volume", "rm", "v");
            assertThat(moved.done("start", "a")).isEqualTo("a\n");
        } finally {
            moved.stopAll();
        }
    }

    @Test
    void deletedSocket_stillLetsTheVmBeStoppedAndStartedTwiceAtOnce() throws Exception {
        Files.delete(folder.resolve("queztl/a.sock"));
        assertThat(own.done("ps", "-a")).contains("control socket is gone");
        own.done("stop", "--force", "a");

        List<Process> starts =
                List.of(own.builder("start", "a").start(), own.builder("start", "a").start());
        assertThat(starts.stream().map(start -> start.onExit().join().exitValue()))
                .contains(ExitStatus.OK)
                .isSubsetOf(ExitStatus.OK, ExitStatus.REFUSED);
        assertThat(own.done("ps", "-q")).isEqualTo("a\n");
    }
}
