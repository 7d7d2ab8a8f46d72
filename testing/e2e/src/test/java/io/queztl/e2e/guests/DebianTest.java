package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.testkit.LongTest;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Debian 12 with systemd, from debootstrap, with Debian's stock kernel: up to multi-user, and down
 * again. The guest reports on its console, which stays in {@code target/suites}; {@code
 * testing/e2e/suites/debian-rootfs.sh} makes it.
 */
@LongTest
class DebianTest {
    private static final int RUN_MINUTES = 15;

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void boot_toMultiUser_isCleanAndPowersOff(int cpus) throws Exception {
        assumeThat(System.getProperty("user.name")).as("debootstrap needs root").isEqualTo("root");
        SuiteGuest guest = SuiteGuest.build("debian-rootfs");
        String[] arguments =
                guest.arguments("-c", "" + cpus, "-m", "2G", "--append", "queztl.report");
        Queztl.Result result =
                SuiteGuest.run(
                        Queztl.command(arguments), "debian-" + cpus + ".console", RUN_MINUTES);
        List<String> report =
                result.out()
                        .lines()
                        .filter(line -> line.startsWith("QUEZTL-"))
                        .map(String::strip)
                        .toList();
        report.forEach(System.out::println);
        assertThat(report)
                .contains(
                        "QUEZTL-MULTI-USER",
                        "QUEZTL-STATE running",
                        "QUEZTL-CPUS " + cpus,
                        "QUEZTL-FAILED-UNITS 0",
                        "QUEZTL-END")
                .noneMatch(line -> line.startsWith("QUEZTL-FAILED "))
                .noneMatch(line -> line.startsWith("QUEZTL-DMESG "));
        assertThat(result.status()).as("powered off").isZero();
    }
}
