package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TerminalSession;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A container's command is process 1 of its own namespaces, and signals still end it. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class ProcessOneTest extends DockerFixture {
    private String inBox(String script) throws Exception {
        return done("exec", "box", "sh", "-c", script);
    }

    private String stopBox() throws Exception {
        done("stop", "-t", "100", "box");
        return done("wait", "box").strip();
    }

    private int run(String script) throws Exception {
        return Tool.result(own.builder("run", image, "sh", "-c", script)).status();
    }

    @Tag("drivers")
    @Test
    void command_isProcess1ForExecAndHealthChecks_andStopEndsIt() throws Exception {
        done(
                "run",
                "-d",
                "--name=box",
                "--health-interval=100ms",
                "--health-cmd=cat /proc/1/comm >>/seen",
                image,
                "sleep",
                "1000");
        assertThat(
                        inBox(
                                "until [ -s /seen ]; do sleep .1; done; head -1 /seen; echo job >/proc/1/fd/1; cat /proc/1/task/1/children /proc/self/cgroup /sys/fs/cgroup/cpu.max /sys/fs/cgroup/memory.max"))
                .isEqualTo("sleep\n0::/\nmax 100000\nmax\n");
        assertThat(done("top", "box")).containsPattern("root +1 +0 .* sleep 1000");
        assertThat(stopBox()).isEqualTo("143");
        assertThat(done("logs", "box")).isEqualTo("job\n");
    }

    @Test
    void containerThatIsForcedOff_hasTheStatusOfAKilledOne() throws Exception {
        done("run", "-d", "--name=box", image, "sleep", "1000");
        own.done("stop", "--force", "box");
        assertThat(done("wait", "box")).isEqualTo("137\n");
    }

    @Test
    @LongTest
    void cgroup_showsTheLimits_andFollowsAnUpdate() throws Exception {
        done("run", "-d", "--name=box", "-m=256m", "--cpus=0.9", image, "sleep", "1000");
        assertThat(inBox("cd /sys/fs/cgroup; cat memory.max cpu.max memory.current"))
                .matches("268435456\n90000 100000\n[1-9]\\d+\n");
        assertThat(done("stats", "--no-stream", "--format={{.MemUsage}} {{.PIDs}}", "box"))
                .matches("([\\d.]+K|\\d(\\.\\d+)?M)iB / 256MiB 1\n");
        done("update", "--cpus=0.5", "box");
        inBox("until grep ^50000 /sys/fs/cgroup/cpu.max; do sleep .1; done");
    }

    @Test
    @LongTest
    void init_reapsOrphans_andPassesSignalsAndTheStatus() throws Exception {
        String script =
                "trap 'exit 42' TERM; (true & echo $! >/dev/shm/orphan); while :; do sleep .2; done";
        done("run", "-dt", "--init", "-u=1000", "--name=box", image, "sh", "-c", script);
        assertThat(
                        inBox(
                                "while [ -e /proc/$(cat /dev/shm/orphan) ]; do sleep .1; done; cat /proc/1/comm"))
                .isEqualTo("docker-init\n");
        assertThat(stopBox()).isEqualTo("42");
        assertThat(docker("", "system", "df").out()).containsPattern("Images +\\d+ +1 ");
        assertThat(own.run("run", "--init", image, "cat", "/proc/1/comm").out())
                .isEqualTo("docker-init\n");
        assertThat(docker("", "run", "-d", "--init", image, "nosuch").err()).contains("nosuch");
    }

    @Test
    @LongTest
    void initThatRebootsWhenItIsStopped_exitsWith0() throws Exception {
        done(
                "run",
                "-d",
                "--name=box",
                image,
                "sh",
                "-c",
                "echo '::once:/bin/touch /up' >/etc/inittab; exec busybox init");
        inBox("until [ -e /up ]; do sleep .1; done");
        assertThat(stopBox()).isEqualTo("0");
    }

    @Test
    @LongTest
    void pausedContainer_receivesTheSignalsOfStopAndKill() throws Exception {
        String script = "trap 'exit 42' TERM; echo >/ready; while :; do sleep 1; done";
        done("run", "-d", "--name=box", image, "sh", "-c", script);
        inBox("until [ -e /ready ]; do sleep .1; done");
        done("pause", "box");
        assertThat(stopBox()).isEqualTo("42");
        done("start", "box");
        inBox("echo unsynced >/file");
        done("pause", "box");
        done("kill", "box");
        assertThat(done("wait", "box")).isEqualTo("137\n");
        done("start", "box");
        assertThat(inBox("cat /file")).isEqualTo("unsynced\n");
    }

    @Test
    @LongTest
    void signalsAndReboots_haveTheirUsualStatuses() throws Exception {
        assertThat(run("exit $$")).isEqualTo(1);
        assertThat(run("kill -HUP $$")).isEqualTo(129);
        assertThat(run("trap 'trap - INT; kill -INT $$' INT; kill -INT $$; sleep 1"))
                .isEqualTo(130);
        assertThat(run("busybox reboot -f; sleep 100")).isEqualTo(6);
        assertThat(run("exec busybox poweroff -f")).isEqualTo(7);
    }

    @LongTest
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void terminal_followsTheWindow_andControlCEndsTheCommand(boolean byDocker) throws Exception {
        String program = byDocker ? client() + " -H " + host() : String.join(" ", Queztl.command());
        Process session =
                TerminalSession.start(
                        folder,
                        """
                        (until [ -e go ]; do sleep 0.1; done; stty -F /dev/tty rows 33 cols 111) &
                        %s run --rm -it %s sh -c 'echo process $$.
                            until [ "$(busybox stty size)" = "33 111" ]; do sleep .1; done
                            echo resized; exec sleep 1000'
                        echo "status $?."
                        """
                                .formatted(program, image));
        try {
            TerminalSession.await(session, "process 1.");
            Files.createFile(folder.resolve("go"));
            TerminalSession.await(session, "resized");
            session.getOutputStream().write(3);
            session.getOutputStream().flush();
            TerminalSession.await(session, "status 130.");
        } finally {
            session.destroy();
        }
    }
}
