package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.daemon.OwnDaemon;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Containers that need more memory than their engine's control group has left. */
@LongTest
@OwnDaemon(environment = "QUEZTL_STANDBY=off")
class ExhaustedHostTest extends DockerFixture {
    private static final String HOLD =
            "busybox fallocate -l 1900M /dev/shm/f && echo held && exec sleep 9999";

    /** Not zeros, which the guest's kernel would reclaim. */
    private static final String FILL =
            "echo kept >/f; busybox awk 'BEGIN { for (s = 1;;) s = s s }'; echo $?";

    @Test
    void guestKillsTheProgram_andKeepsItsFiles_withAndWithoutALimit() throws Exception {
        Path group = createGroup();
        try {
            Files.writeString(group.resolve("cgroup.procs"), Long.toString(daemon.pid()));
            done("run", "-d", "--name=other", "--shm-size=2g", image, "sh", "-c", HOLD);
            await("the other's buffer").until(() -> done("logs", "other").contains("held"));
            for (String limit : new String[] {"1200m", "0"}) {
                assertThat(done("run", "--name=box", "-m", limit, image, "sh", "-c", FILL))
                        .isEqualTo("137\n");
                assertThat(
                                done(
                                        "inspect",
                                        "-f",
                                        "{{.State.OOMKilled}} {{.State.Running}}",
                                        "box",
                                        "other"))
                        .isEqualTo("true false\nfalse true\n");
                assertThat(done("cp", "box:/f", "-")).contains("kept\n");
                done("rm", "box");
            }
        } finally {
            OwnFolders.endProcesses(folder);
            await("the deletion of the control group").until(group.toFile()::delete);
        }
    }

    /** Creates a group of 3 GiB without swap, in either version of cgroups. */
    private static Path createGroup() throws IOException {
        Path first =
                Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
                        .map(line -> line.split(":", 3))
                        .filter(fields -> fields[1].equals("memory"))
                        .map(fields -> Path.of("/sys/fs/cgroup/memory" + fields[2]))
                        .findAny()
                        .orElse(null);
        Path parent = first == null ? Path.of("/sys/fs/cgroup") : first;
        assumeTrue(Files.isWritable(parent), "only root may create a control group");
        Path group = Files.createTempDirectory(parent, "queztl-test");
        Files.writeString(
                group.resolve(first == null ? "memory.max" : "memory.limit_in_bytes"), "3G");
        Files.writeString(
                group.resolve(first == null ? "memory.swap.max" : "memory.swappiness"), "0");
        return group;
    }
}
