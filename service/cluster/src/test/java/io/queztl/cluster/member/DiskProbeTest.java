package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.base.files.Home;
import io.queztl.store.cluster.MemberFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskProbeTest {
    private static boolean command(String... words) throws Exception {
        return new ProcessBuilder(words).start().waitFor() == 0;
    }

    private static void steps(DiskProbe probe, int count) throws InterruptedException {
        for (int i = 0; i < count; i++) {
            probe.probe();
        }
    }

    @Test
    void readOnlyDisk_isAProblemUntilItWorksAgain_andAFullOneIsNone(@TempDir Path folder)
            throws Exception {
        String disk = folder.toString();
        assumeTrue(
                command("mount", "-t", "tmpfs", "-o", "size=1M,nr_inodes=5", "tmpfs", disk),
                "only root can mount a tmpfs");
        try {
            Home home = new Home(Map.of("XDG_DATA_HOME", disk));
            Files.createDirectories(MemberFile.folder(home));
            Files.createFile(MemberFile.path(home));
            Files.createFile(folder.resolve("the last inode"));
            List<String> log = new ArrayList<>();
            DiskProbe probe = new DiskProbe(home, log::add);
            steps(probe, 100);
            assertThat(probe.problem()).isNull();

            assertThat(command("mount", "-o", "remount,ro", disk)).isTrue();
            steps(probe, 3);
            assertThat(probe.problem()).startsWith("cannot write in " + disk);

            assertThat(command("mount", "-o", "remount,rw", disk)).isTrue();
            steps(probe, 1);
            assertThat(probe.problem()).isNull();
            assertThat(log).hasSize(2);
        } finally {
            assertThat(command("umount", disk)).isTrue();
        }
    }
}
