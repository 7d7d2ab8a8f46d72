package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.runner.ExitStatus;
import io.queztl.testkit.LongTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Watchdog and panic port of the stock guest, with Debian's modules for them. */
@LongTest
@Tag("kernel")
@Timeout(600)
class WatchdogTest {
    /** Pats every second for a while, then no more, without having said that it means that. */
    private static final String STOP_PATTING =
            "watchdog -T 4 -t 1 /dev/watchdog; sleep 7; echo alive; kill -9 $(pidof watchdog);"
                    + " sleep 100; echo never";

    @Test
    void watchdog_thatIsNotPatted_resets() {
        Queztl.Result result = Queztl.run("run", "--watchdog", "reset", "--exec", STOP_PATTING);
        assertThat(result.out()).isEqualTo("alive\n");
        assertThat(result.status()).isEqualTo(ExitStatus.RESET);
        // The kernel says, too, that the watchdog was not stopped.
        assertThat(result.err())
                .endsWith("queztl: the guest was reset because its watchdog expired.\n");
    }

    @Test
    void watchdog_thatIsClosedProperly_stops() {
        Queztl.Result result =
                Queztl.run(
                        "run",
                        "--watchdog",
                        "reset",
                        "--exec",
                        "watchdog -T 4 -t 1 /dev/watchdog; sleep 1; kill $(pidof watchdog); sleep 7");
        assertThat(result).isEqualTo(new Queztl.Result(0, "", ""));
    }

    @Test
    void panic_hasItsOwnStatusIfThePortIsThere() {
        String panic = "echo c >/proc/sysrq-trigger; echo never";
        Queztl.Result result = Queztl.run("run", "--pvpanic", "--exec", panic);
        assertThat(result.out()).isEmpty();
        assertThat(result.err())
                .contains("Kernel panic - not syncing")
                .endsWith("queztl: the guest's kernel panicked.\n");
        assertThat(result.status()).isEqualTo(ExitStatus.PANICKED);
        assertThat(Queztl.run("run", "--exec", panic).status()).isEqualTo(ExitStatus.RESET);
    }

    @Test
    void options_thatMakeNoSense_areRefused() {
        assertThat(Queztl.run("run", "--watchdog", "bark").err()).contains("'pause'");
    }
}
