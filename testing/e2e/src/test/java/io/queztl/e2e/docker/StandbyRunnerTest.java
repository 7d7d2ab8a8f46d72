package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.e2e.support.Queztl;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

/** The engine has a process ready for its next container. */
class StandbyRunnerTest extends DockerFixture {
    private static final String OPTION = "-D" + QueztlProgram.STANDBY + "=START";

    @Test
    void nextContainer_runsInTheWaitingProcess_whoseSuccessorEndsWithTheDaemon() throws Exception {
        // After a pull, this container already runs in a standby process.
        List<ProcessHandle> earlier = daemon.children().toList();
        done("run", "--rm", image, "sh", "-c", ":");
        ProcessHandle first = awaitStandby(earlier);
        await(
                "the exit of the first runner",
                () -> earlier.stream().noneMatch(StandbyRunnerTest::isStandby));

        done("run", "-d", "--name=next", image, "sh", "-c", "echo out; echo err >&2; sleep 999");
        assertThat(done("inspect", "-f", "{{.State.Pid}}", "next")).isEqualTo(first.pid() + "\n");
        await("the log", () -> docker("", "logs", "next").err().equals("err\n"));
        assertThat(docker("", "logs", "next")).isEqualTo(new Queztl.Result(0, "out\n", "err\n"));

        ProcessHandle second = awaitStandby(List.of(first));
        second.destroyForcibly();
        await("the exit of the killed process", () -> !isStandby(second));
        assertThat(done("run", "--rm", image, "sh", "-c", "echo new")).isEqualTo("new\n");

        ProcessHandle third = awaitStandby(List.of(first));
        daemon.destroyForcibly();
        await("the exit of the unused process", () -> !isStandby(third));
        assertThat(own.done("exec", "next", "sh", "-c", "echo alive")).isEqualTo("alive\n");
    }

    private static boolean isStandby(ProcessHandle process) {
        return ProcessText.commandLine(process).contains(OPTION);
    }

    private ProcessHandle awaitStandby(List<ProcessHandle> taken) throws Exception {
        Callable<Optional<ProcessHandle>> waiting =
                () ->
                        daemon.children()
                                .filter(each -> isStandby(each) && !taken.contains(each))
                                .findAny();
        await("a standby process", () -> waiting.call().isPresent());
        return waiting.call().orElseThrow();
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + Duration.ofMinutes(2).toNanos();
        while (!condition.call()) {
            assertThat(end - System.nanoTime()).as("waiting for %s", what).isPositive();
            Thread.sleep(50);
        }
    }
}
