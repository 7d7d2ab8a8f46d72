package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Docker's API manages the VMs that other front ends have created or changed. */
@Timeout(900)
class DockerClonesTest extends DockerFixture {
    private static final String SCRIPT = "trap 'exit 7' USR1; echo up; while :; do sleep 0.1; done";

    private void runParent() throws Exception {
        done("run", "-d", "--name=a", "--stop-signal=USR1", image, "sh", "-c", SCRIPT);
        done("exec", "a", "sh", "-c", "echo before >/file");
    }

    private String inspect(String name, String format) throws Exception {
        return done("inspect", "-f", format, name).strip();
    }

    private void checkLifeCycle(String name) throws Exception {
        assertThat(done("ps", "--format", "{{.Names}}").lines()).contains(name);
        done("stop", "-t", "120", name);
        assertThat(inspect(name, "{{.State.Status}} {{.State.ExitCode}}")).isEqualTo("exited 7");
        assertThat(done("cp", name + ":/file", "-")).contains("before");
        assertThat(done("diff", name)).contains("A /file");
        done("update", "-m", "300m", "--restart", "on-failure:2", name);
        assertThat(own.done("inspect", name)).contains("\"memoryBytes\" : 381681664");
        assertThat(inspect(name, "{{.HostConfig.RestartPolicy}}")).isEqualTo("{on-failure 2}");
        done("start", name);
        assertThat(done("exec", name, "cat", "/file")).isEqualTo("before\n");
        done("update", "-m", "2g", name);
        assertThat(own.done("inspect", name)).contains("\"memoryBytes\" : 2214592512");
        done("rename", name, "renamed");
        done("kill", "renamed");
        assertThat(done("logs", "renamed")).contains("up\n");
        done("rm", "renamed");
    }

    @Test
    void fork_isAContainer() throws Exception {
        runParent();
        own.done("fork", "a");
        done("rm", "-f", "a");
        assertThat(done("ps", "-q", "--filter", "label=io.queztl.fork-of=a")).isNotEmpty();
        checkLifeCycle("a-1");
        assertThat(done("ps", "-aq")).isEmpty();
    }

    @Test
    @LongTest
    void restoredVm_isAContainer() throws Exception {
        runParent();
        own.done("snapshot", "a", "saved");
        own.done("restore", "-d", "--name", "b", "saved");
        done("exec", "a", "sh", "-c", "echo after >/file");
        own.done("restore", "saved", "--into", "a");
        checkLifeCycle("a");
        checkLifeCycle("b");
    }

    @Test
    void updateByTheCommandLine_showsInInspect() throws Exception {
        done("create", "--name=a", "-m", "200m", image, "sh");
        own.done("update", "a", "--memory", "364M");
        assertThat(inspect("a", "{{.HostConfig.Memory}}")).isEqualTo("314572800");
    }
}
