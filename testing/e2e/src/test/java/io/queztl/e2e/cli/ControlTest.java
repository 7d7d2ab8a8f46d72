package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Commands to a VM that runs in another process. */
@Timeout(600)
class ControlTest extends OwnFoldersFixture {
    private Process looping(String name) throws Exception {
        Process vm =
                own.builder("run", "--name=" + name, "--kernel=" + TinyKernel.LOOP.write(folder))
                        .start();
        await("the VM's start")
                .failFast(() -> !vm.isAlive())
                .until(() -> own.run("stats", name).status() == 0);
        return vm;
    }

    @Test
    void runningVm_isListedAndCountsAndPausesAndStops() throws Exception {
        Process vm = looping("loop");
        try {
            Queztl.Result ps = own.run("ps", "--json");
            assertThat(ps.out())
                    .startsWith("[{\"name\":\"loop\",\"pid\":" + vm.pid())
                    .contains("\"state\":\"running\"", "\"cpus\":1");
            assertThat(own.run("stats", "loop").out()).contains("instructions\n", "jvm\n");
            long first = executed();
            await("more instructions").until(() -> executed() > first);

            assertThat(own.run("pause", "loop")).isEqualTo(new Queztl.Result(0, "", ""));
            assertThat(own.run("ps").out()).contains("paused").hasLineCount(2);
            long paused = executed();
            await("a count that stays")
                    .during(Duration.ofMillis(300))
                    .failFast(() -> executed() != paused)
                    .until(() -> true);

            assertThat(own.run("resume", "loop").status()).isZero();
            await("more instructions").until(() -> executed() > paused);

            String kernel = "--kernel=" + TinyKernel.LOOP.write(folder);
            own.refused(2, "already running", "run", "--name=loop", kernel);

            own.done("pause", "loop");
            assertThat(own.run("stop", "--wait", "1", "loop").status()).isEqualTo(12);
            assertThat(own.done("ps")).as("a stop resumes the guest").doesNotContain("paused");
            assertThat(own.run("stop", "--force", "loop")).isEqualTo(new Queztl.Result(0, "", ""));
            assertThat(vm.waitFor(600, TimeUnit.SECONDS)).isTrue();
            assertThat(vm.exitValue()).isZero();
            assertThat(own.run("stop", "loop").status()).isEqualTo(11);
        } finally {
            vm.destroyForcibly();
        }
    }

    private long executed() throws Exception {
        String text = own.run("stats", "--json", "loop").out();
        int at = text.indexOf("\"executed\":") + "\"executed\":".length();
        return Long.parseLong(text.substring(at, text.indexOf(',', at)));
    }

    @Test
    void balloon_isShownAndChanged() throws Exception {
        String kernel = TinyKernel.HALT.write(folder).toString();
        String[] line = {"run", "--name=b", "-m=64M", "--balloon=0", "--kernel=" + kernel};
        Process vm = own.builder(line).start();
        try {
            Queztl.Result first =
                    await("the VM's start")
                            .failFast(() -> !vm.isAlive())
                            .until(
                                    () -> own.run("balloon", "b", "16M"),
                                    each -> each.status() == 0);
            // The tiny kernel has no driver.
            assertThat(first.out()).isEqualTo("target          16 MiB\nactual          0 MiB\n");
            own.refused(12, "all of the guest's 64M", "balloon", "b", "64M");
            assertThat(own.run("balloon", "b").out()).isEqualTo(first.out());
        } finally {
            vm.destroyForcibly();
        }
    }

    @Test
    void killedVm_isNoLongerListed() throws Exception {
        Process vm = looping("killed");
        vm.destroyForcibly().waitFor();
        assertThat(folder.resolve("queztl/killed.sock")).exists();
        own.refused(11, "killed", "pause", "killed");
        assertThat(own.run("ps").out()).hasLineCount(1);
        assertThat(folder.resolve("queztl/killed.sock")).doesNotExist();
        assertThat(List.of(own.run("ps", "--json").out())).containsExactly("[]\n");
    }
}
