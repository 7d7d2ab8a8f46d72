package io.queztl.runner.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TrackedOutputTest {
    private static final String WARNING = "[    0.012345] RDSEED32 is broken.\r\n";

    private static boolean isUsedAfter(String text) throws IOException {
        TrackedOutput console = new TrackedOutput(OutputStream.nullOutputStream());
        console.write(text.getBytes(StandardCharsets.US_ASCII));
        return console.isUsed();
    }

    @Test
    void fewKernelWarnings_doNotCount() throws IOException {
        assertThat(isUsedAfter(WARNING.repeat(2))).isFalse();
        assertThat(isUsedAfter(WARNING + "insmod: failed")).isTrue();
        assertThat(isUsedAfter(WARNING.repeat(50))).isTrue();
    }

    @Test
    void lockups_areFoundAcrossWrites() throws IOException {
        TrackedOutput console = new TrackedOutput(OutputStream.nullOutputStream());
        List<String> kinds = new ArrayList<>();
        console.lockups().onMessage(kinds::add);
        String text =
                """
                a soft lockup is a BUG: soft
                [   26.1] watchdog: BUG: soft lockup - CPU#1 stuck for 22s! [kworker/1:1:34]
                [   27.1] watchdog: Watchdog detected hard LOCKUP on cpu 0
                [   28.1] rcu: INFO: rcu_preempt self-detected stall on CPU
                [   29.1] rcu: INFO: rcu_preempt detected stalls on CPUs/tasks:
                """;
        for (byte each : text.getBytes(StandardCharsets.US_ASCII)) {
            console.write(each);
        }
        assertThat(kinds)
                .containsExactly("a soft lockup", "a hard lockup", "an RCU stall", "an RCU stall");
    }
}
