package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.e2e.daemon.OwnDaemon;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

/** The engine has a process ready for its next container. */
class StandbyRunnerTest extends DockerFixture {
    private static final String OPTION = "-D" + QueztlProgram.STANDBY + "=START";

    /** The guest of such a container is small, and the same on every host. */
    private static final String SIZE = "--cpus=2 --memory=256m";

    /** With so many CPUs a busy host looks idle, which the warm-up waits for. */
    private static final String MANY_CPUS = "JAVA_TOOL_OPTIONS=-XX:ActiveProcessorCount=32";

    /** With this source of random numbers, all forks would draw the same ones. */
    private static final String NO_FORKS = " -Djava.security.egd=file:/dev/./urandom";

    @Test
    @OwnDaemon(environment = {MANY_CPUS, "QUEZTL_DEBUG=1"})
    void containers_runInForksOfAWarmProcess_whichEndsWithTheDaemon() throws Exception {

        run("--rm", ":");
        ProcessHandle standby = awaitStandby(List.of());
        String first =
                await("a round of the warm-up")
                        .until(() -> round(standby), each -> !each.isEmpty());
        // A round that fails is the last. On a slow host, one round completes the warm-up.
        await("the second round")
                .untilAsserted(() -> {
                    String round = round(standby);
                    if (round.isEmpty() || round.equals(first)) {
                        assertThat(daemon.log().lines().filter(line -> line.contains("warm-up")))
                                .anyMatch(line -> line.endsWith("is complete"));
                    }
                });
        assertThat(daemon.log()).contains("a start has been rehearsed");

        // This start interrupts the second round.
        run("-d --name=next", "echo out; echo err >&2; sleep 999");
        ProcessHandle next = runner("next");
        assertThat(next).isNotEqualTo(standby);
        assertThat(next.parent()).contains(daemon.process().toHandle());
        await("the log").until(() -> docker("", "logs", "next").err().equals("err\n"));
        assertThat(docker("", "logs", "next")).isEqualTo(new Queztl.Result(0, "out\n", "err\n"));

        run("-d --name=brief", "sleep 999");
        ProcessHandle brief = runner("brief");
        assertThat(List.of(next, brief, standby)).allMatch(StandbyRunnerTest::isStandby);
        done("kill", "brief");
        await("the reaping of a fork").until(() -> !brief.isAlive());

        assertGuestsAreCachedAfterTheirFirstContainers();

        standby.destroyForcibly();
        await("the exit of the killed process").until(() -> !isStandby(standby));
        assertThat(run("--rm", "echo new")).isEqualTo("new\n");

        ProcessHandle successor = awaitStandby(List.of(next));
        daemon.kill();
        await("the exit of the unused process").until(() -> !isStandby(successor));
        assertThat(own.done("exec", "next", "sh", "-c", "echo alive")).isEqualTo("alive\n");
    }

    @Test
    @OwnDaemon(environment = {MANY_CPUS + NO_FORKS, "QUEZTL_DEBUG=1"})
    @WhenChanged({"base.process", "node.process", "runner", "runner.pool"})
    void jvmThatCannotFork_standbyRunnerTakesTheContainerAndIsReplaced() throws Exception {

        run("--rm", ":");
        ProcessHandle standby = awaitStandby(List.of());

        run("-d --name=taken", "sleep 999");
        assertThat(runner("taken")).isEqualTo(standby);
        assertThat(daemon.log()).contains("the preparation of forks: ");
        assertThat(done("exec", "taken", "echo", "alive")).isEqualTo("alive\n");
        awaitStandby(List.of(standby));
    }

    /** Each number of mounts has a guest of its own, and no other test has these. */
    private void assertGuestsAreCachedAfterTheirFirstContainers() throws Exception {
        Callable<Long> cached =
                () ->
                        daemon.log()
                                .lines()
                                .filter(line -> line.endsWith("entrypoint: true"))
                                .count();
        long before = cached.call();
        for (int mounts : List.of(5, 6)) {
            assertThat(runnerLog("first" + mounts, mounts)).contains("the guest is cached later");
        }
        await("two cached guests").until(() -> cached.call() == before + 2);
        for (int mounts : List.of(5, 6)) {
            assertThat(runnerLog("second" + mounts, mounts))
                    .contains("comes from EntrypointCache")
                    .doesNotContain("no entry for");
        }
    }

    /** Runs a container that reads binds of its own. */
    private String runnerLog(String name, int mounts) throws Exception {
        StringBuilder options = new StringBuilder("--name=" + name);
        for (int i = 0; i < mounts; i++) {
            Path bound = Files.createDirectory(folder.resolve(name + "-" + i));
            Files.writeString(bound.resolve("name"), name);
            options.append(" -v %s:/in/%d".formatted(bound, i));
        }
        assertThat(run(options.toString(), "cat /in/*/name")).isEqualTo(name.repeat(mounts));
        String id = done("inspect", "-f", "{{.Id}}", name).strip();
        return Files.readString(file("vms/" + id + "/log"));
    }

    private String run(String options, String script) throws Exception {
        List<String> words = new ArrayList<>(List.of(("run " + SIZE + " " + options).split(" ")));
        words.addAll(List.of(image, "sh", "-c", script));
        return done(words.toArray(String[]::new));
    }

    private ProcessHandle runner(String container) throws Exception {
        String pid = done("inspect", "-f", "{{.State.Pid}}", container).strip();
        return ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
    }

    /** Returns the folder of the round whose guest has files in its volume; empty without one. */
    private static String round(ProcessHandle standby) throws Exception {
        String list = "readlink /proc/$0/fd/* | sed -n 's|/data/from.*||p' | head -n 1";
        return Tool.run("sh", "-c", list, Long.toString(standby.pid()));
    }

    private static boolean isStandby(ProcessHandle process) {
        return ProcessText.commandLine(process).contains(OPTION);
    }

    private ProcessHandle awaitStandby(List<ProcessHandle> taken) throws Exception {
        Callable<Optional<ProcessHandle>> waiting =
                () ->
                        daemon.process()
                                .children()
                                .filter(each -> isStandby(each) && !taken.contains(each))
                                .findAny();
        return await("a standby runner").until(waiting, Optional::isPresent).orElseThrow();
    }
}
