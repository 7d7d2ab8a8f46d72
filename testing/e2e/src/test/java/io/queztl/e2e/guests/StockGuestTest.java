package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Debian's stock kernel, fetched by the host's apt, up to user space. */
@Timeout(600)
class StockGuestTest {
    @Test
    @Journey("boots Linux")
    void run_withoutArguments_greets() {
        Queztl.Result result = Queztl.run("run");
        assertThat(result.out()).startsWith("Hello from Queztl VM\nLinux ").hasLineCount(2);
        assertThat(result.status()).isZero();
    }

    @Test
    void exec_statusAndOutput_areTheCommands() {
        Queztl.Result result =
                Queztl.run("run", "--exec", "echo 'status=0'; echo \"$((6 * 7))\"; exit 17");
        assertThat(result).isEqualTo(new Queztl.Result(17, "status=0\n42\n", ""));
    }

    @Test
    @Tag("drivers")
    void exec_twoCpus_areSeenAndNoBug() {
        Queztl.Result result = Queztl.run("run", "-c", "2", "--exec", "nproc; dmesg | grep -c BUG");
        assertThat(result.out()).isEqualTo("2\n0\n");
        // grep's status: nothing found.
        assertThat(result.status()).isEqualTo(1);
    }

    @Test
    void exec_readsStandardInput() {
        byte[] typed = "one two\n".getBytes(StandardCharsets.US_ASCII);
        Queztl.Result result =
                Queztl.run(
                        new ByteArrayInputStream(typed),
                        "run",
                        "--exec",
                        "read a b; echo \"$b $a\"");
        assertThat(result).isEqualTo(new Queztl.Result(0, "two one\n", ""));
    }

    @Test
    void exec_hasTheUsualNamesInDev() {
        String script =
                "echo a >/dev/shm/f; cat /dev/stdin </dev/shm/f >/dev/stdout; cat <(echo b) >/dev/stderr";
        assertThat(Queztl.run("run", "--exec", script))
                .isEqualTo(new Queztl.Result(0, "a\n", "b\n"));
    }

    @Test
    @LongTest
    void exec_fourCpus_areSeen() {
        Queztl.Result result = Queztl.run("run", "-c", "4", "--exec", "nproc; dmesg | grep -c BUG");
        assertThat(result.out()).isEqualTo("4\n0\n");
    }

    @RepeatedTest(20)
    @LongTest
    void boot_inARowWithTwoCpus_neverHangs() {
        assertThat(Queztl.run("run", "-c", "2").status()).isZero();
    }
}
