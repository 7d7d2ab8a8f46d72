package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.Queztl;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** How the stock guest ends, from inside and from outside, and what time it has after a pause. */
@Timeout(600)
class PowerTest {
    private static final DirectCli CLI = DirectCli.USUAL;
    private static final String NAME = "power-test-" + ProcessHandle.current().pid();

    @AfterEach
    void end() {
        CLI.run("stop", "--force", NAME);
    }

    /** Starts a VM and waits until commands reach it. */
    private static CompletableFuture<Queztl.Result> start(String... options) {
        String[] line = new String[options.length + 3];
        line[0] = "run";
        line[1] = "--name";
        line[2] = NAME;
        System.arraycopy(options, 0, line, 3, options.length);
        CompletableFuture<Queztl.Result> vm = CompletableFuture.supplyAsync(() -> Queztl.run(line));
        await("the control socket")
                .failFast(vm::isDone)
                .until(() -> CLI.run("stats", NAME).status() == 0);
        return vm;
    }

    @Test
    @Tag("kernel")
    void poweroffAndReboot_typedInTheGuest_endIt() {
        Queztl.Result off = Queztl.run("run", "--exec", "poweroff; sleep 1000");
        assertThat(off.status()).isEqualTo(7);
        Queztl.Result again = Queztl.run("run", "--exec", "reboot; sleep 1000");
        assertThat(again.status()).isEqualTo(6);
        assertThat(off.out() + again.out()).isEmpty();
    }

    @Test
    void stop_evenBeforeTheGuestListens_endsItsCommandBySigterm() throws Exception {
        CompletableFuture<Queztl.Result> vm =
                start("--exec", "trap 'echo bye; exit 3' TERM; sleep 1000 & wait");
        assertThat(CLI.run("stop", "--wait", "500", NAME).status()).isZero();
        assertThat(vm.get().status()).isIn(3, 143); // 143 if it came before the trap
    }

    @Test
    @Tag("kernel")
    void alarm_wakesAGuestThatSuspendsToIdle() {
        String script =
                "cd /sys; echo +3 >class/rtc/rtc0/wakealarm; echo freeze >power/state;"
                        + " echo awake >/dev/console; poweroff; sleep 1000";
        assertThat(Queztl.run("run", "--exec", script).err()).contains("awake\n");
    }

    @Test
    void resume_afterAPause_setsTheGuestsClock() throws Exception {
        CompletableFuture<Queztl.Result> vm = start("--agent");
        await("the agent")
                .failFast(vm::isDone)
                .until(() -> CLI.run("exec", NAME, "true").status() == 0);
        CLI.done("pause", NAME);
        TimeUnit.SECONDS.sleep(3);
        CLI.done("resume", NAME);
        // It stays 3 s behind unless the runner sends the date.
        await("the guest's clock is set")
                .until(() -> {
                    long date = Long.parseLong(CLI.done("exec", NAME, "date", "+%s").strip());
                    return Instant.now().getEpochSecond() - date <= 1;
                });
        CLI.done("stop", NAME);
        assertThat(vm.get().status()).isZero();
    }
}
