package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.WhenChanged;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Containers that begin as one cached guest have nothing of each other. */
class CachedStartTest extends DockerFixture {
    @Test
    @WhenChanged({"docker.container", "guests.stock", "runner.start"})
    void eachContainer_hasItsOwnMountsAndNames() throws Exception {
        for (String user : List.of("0", "7", "8")) {
            Path bound = Files.createDirectory(folder.resolve("bound" + user));
            Files.writeString(bound.resolve("in"), user + "\n");
            assertThat(
                            done(
                                    "run",
                                    "--rm",
                                    "--network=none",
                                    "-u",
                                    user,
                                    "-v",
                                    bound + ":/at" + user,
                                    "-w",
                                    "/at" + user,
                                    image,
                                    "sh",
                                    "-c",
                                    "echo /at* *; cat in >out; busybox stat -c %u in; ls /sys/class/net"))
                    .isEqualTo("/at%1$s in\n%1$s\nlo\n".formatted(user));
            assertThat(bound.resolve("out")).hasContent(user);
        }
        for (String network : List.of("none", "none", "bridge", "bridge")) {
            assertThat(
                            done(
                                    "run",
                                    "--rm",
                                    "--network",
                                    network,
                                    image,
                                    "sh",
                                    "-c",
                                    "echo $HOSTNAME; cat /proc/sys/kernel/hostname /etc/hostname; busybox grep -v localhost /etc/hosts"))
                    .matches(
                            "([0-9a-f]{12})\n\\1\n\\1\n%s[0-9.]+\t\\1\n"
                                    .formatted(network.equals("none") ? "127" : "10"));
        }
    }

    @Test
    void restartOfAContainerWithRm_keepsItsFiles() throws Exception {
        done("run", "-d", "--rm", "--name=box", image, "sleep", "1000");
        done("exec", "box", "sh", "-c", "echo kept >/file");
        done("restart", "box");
        assertThat(done("exec", "box", "cat", "/file")).isEqualTo("kept\n");
        done("rm", "-f", "box");
    }
}
