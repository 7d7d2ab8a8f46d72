package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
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
    @LongTest
    void endedContainer_hasNeitherItsMarksNorItsNamesOnItsDisk() throws Exception {
        done("run", "--name", "box", "--add-host", "db:10.9.9.9", image, "ls", "/.dockerenv");
        assertThat(done("diff", "box")).doesNotContain("dockerenv", "mtab");
        assertThat(done("cp", "box:/etc/hosts", "-")).contains("localhost").doesNotContain("10.");
    }
}
