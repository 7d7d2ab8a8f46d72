package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The start of a container through Docker's API, and what it leaves on its disk. */
class DockerStartTest extends DockerFixture {
    @Test
    void commandThatCannotStart_failsTheStart_withDockersStatuses() throws Exception {
        Queztl.Result missing = docker("", "run", "-d", "--name", "typo", image, "nosuch");
        assertThat(missing.status()).isEqualTo(127);
        assertThat(missing.err()).contains("there is no program 'nosuch'");
        assertThat(done("inspect", "-f", "{{.State.ExitCode}}", "typo")).isEqualTo("127\n");
        assertThat(docker("", "run", "--rm", image, "/bin").status()).isEqualTo(126);
        assertThat(done("ps", "-a", "--format", "{{.Names}}")).isEqualTo("typo\n");
    }

    @Test
    void copyIntoAVolumeOfAStoppedContainer_outlivesIt() throws Exception {
        String file = Files.writeString(folder.resolve("file"), "copied\n").toString();
        done(
                "create",
                "--name=helper",
                "-u",
                "1000",
                "-v",
                "data:/data",
                "-v",
                "other:/other:ro",
                image,
                "true");
        done("cp", file, "helper:/data");
        assertThat(docker("", "cp", file, "helper:/other").err()).contains("read-only");
        done("rm", "helper");

        assertThat(done("run", "--rm", "-v", "data:/data", image, "cat", "/data/file"))
                .isEqualTo("copied\n");
    }

    @Test
    void twoStartsAtOnce_bothSucceed_andAStoppedContainerConnectsAgain() throws Exception {
        done("network", "create", "lab");
        done("create", "--name=box", "--network=lab", image, "sh", "-c", "sleep 999");
        done("network", "connect", "--alias=second", "lab", "box");
        Process other = builder("start", "box").redirectErrorStream(true).start();
        done("start", "box");

        List<String> printed = other.inputReader().readAllLines();
        assertThat(other.waitFor()).as("%s", printed).isZero();
        assertThat(done("inspect", "-f", "{{.NetworkSettings.Networks.lab.Aliases}}", "box"))
                .contains("second");
        assertThat(docker("", "network", "connect", "lab", "box").err())
                .contains("already exists in network");
        done("pause", "box");
        assertThat(docker("", "start", "box").err()).contains("try unpause");
    }

    @Test
    @LongTest
    void endedContainer_hasNeitherItsMarksNorItsNamesOnItsDisk() throws Exception {
        done("run", "--name", "box", "--add-host", "db:10.9.9.9", image, "ls", "/.dockerenv");
        assertThat(done("diff", "box")).doesNotContain("dockerenv", "mtab");
        assertThat(done("cp", "box:/etc/hosts", "-")).contains("localhost").doesNotContain("10.");
    }
}
