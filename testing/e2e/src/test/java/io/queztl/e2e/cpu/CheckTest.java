package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.emulator.ExecutionMode;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code queztl run --check}. */
@Timeout(900)
class CheckTest {
    private static final int DEBIAN_MINUTES = 60;

    @Test
    void severalCpus_areRefused() {
        assertThat(Queztl.refused(2, "--check", "-c", "2"))
                .contains("--check needs a VM with one vCPU");
    }

    /** Debian 12 up to multi-user and down again; regions are made early, so that all are. */
    @ParameterizedTest
    @CsvSource({"debian-rootfs, AUTO", "debian-i386, AUTO", "debian-rootfs, MIXED"})
    @Soak
    @Timeout(5400)
    void debian_showsNoDifference(String system, ExecutionMode mode) throws Exception {
        assumeThat(System.getProperty("user.name")).as("debootstrap needs root").isEqualTo("root");
        SuiteGuest guest = SuiteGuest.build(system);
        String[] line = guest.arguments("--check", "-m", "2G", "--append", "queztl.report");
        List<String> command =
                Queztl.LAUNCHER.command(
                        List.of(
                                "-D" + ExecutionMode.PROPERTY + "=" + mode,
                                "-Dqueztl.cpu.threshold=100"),
                        line);
        Queztl.Result result =
                SuiteGuest.run(command, system + "-check." + mode + ".console", DEBIAN_MINUTES);
        System.out.print(result.err());
        assertThat(result.err()).contains("queztl: --check: ").doesNotContain(" differ");
        assertThat(result.out()).contains("QUEZTL-MULTI-USER");
    }

    @Test
    @LongTest
    void stockGuest_showsNoDifference() {
        Queztl.Result result = Queztl.run("run", "--check", "--exec", "uname; exit 3");
        assertThat(result.err()).contains("queztl: --check: ").doesNotContain(" differ");
        assertThat(result.status()).isEqualTo(3);
    }
}
