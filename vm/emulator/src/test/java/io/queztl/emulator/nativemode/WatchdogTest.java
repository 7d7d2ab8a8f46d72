package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A shell stands for an executor that does not report, since guest code cannot refuse to. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class WatchdogTest {
    private static final long ROUND = 2_000_000;
    private static final int NEVER = Integer.MAX_VALUE;

    private final CountDownLatch givenUp = new CountDownLatch(1);

    private interface Check {
        void on(Process shell) throws Exception;
    }

    private void waitingFor(String script, Watchdog.Limits limits, Check check) throws Exception {
        Process shell =
                new ProcessBuilder("sh", "-c", "trap 'echo kicked' USR1; echo; " + script).start();
        Watchdog watchdog = new Watchdog(limits, givenUp::countDown);
        try {
            assertThat(shell.inputReader().readLine()).isEmpty();
            Sandbox.Task executor = new Sandbox.Task((int) shell.pid());
            executor.process = executor.thread;
            watchdog.guest(executor);
            watchdog.toggle();
            Thread.ofPlatform().daemon().start(watchdog);
            check.on(shell);
        } finally {
            watchdog.close();
            shell.destroyForcibly();
        }
    }

    @Test
    void guestCodeThatRunsOn_isKickedAgainAndThenGivenUp() throws Exception {
        waitingFor(
                "while :; do :; done",
                new Watchdog.Limits(ROUND, NEVER, NEVER, 100_000_000),
                shell -> {
                    assertThat(shell.inputReader().readLine()).isEqualTo("kicked");
                    givenUp.await();
                });
    }

    @Test
    void guestCodeWithoutCpu_outlastsTheOtherLimits() throws Exception {
        waitingFor(
                "kill -STOP $$",
                new Watchdog.Limits(ROUND, 1, NEVER, 100_000_000),
                _ -> assertThat(givenUp.await(300, TimeUnit.MILLISECONDS)).isFalse());
    }

    @Test
    void guestCodeWithoutCpu_isGivenUpAtLast() throws Exception {
        waitingFor(
                "kill -STOP $$",
                new Watchdog.Limits(ROUND, NEVER, 10, Long.MAX_VALUE),
                _ -> givenUp.await());
    }

    @Test
    void stub_isGivenUpOnlyDuringAWait() throws Exception {
        Watchdog watchdog =
                new Watchdog(new Watchdog.Limits(ROUND, 2, NEVER, 0), givenUp::countDown);
        Thread.ofPlatform().daemon().start(watchdog);
        try {
            assertThat(givenUp.await(100, TimeUnit.MILLISECONDS)).isFalse();
            watchdog.toggle();
            givenUp.await();
        } finally {
            watchdog.close();
        }
    }
}
