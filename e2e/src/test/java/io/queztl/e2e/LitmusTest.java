package io.queztl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.testkit.LongTest;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The memory model and locked instructions as a guest with several vCPUs sees them: {@code
 * e2e/suites/litmus}. What x86-TSO forbids must not be seen; how often the rest was, is printed.
 */
@LongTest
class LitmusTest {
    private static final int VCPUS = 4;
    private static final int TESTS = 89;
    private static final int MINUTES = 30;

    static Stream<ExecutionMode> modes() {
        return Modes.wanted();
    }

    @ParameterizedTest
    @MethodSource("modes")
    void litmusTests_seeNothingThatTsoForbids(ExecutionMode mode) throws Exception {
        check(mode.toString(), line -> Queztl.command(mode, line));
    }

    @Test
    void forcedNativeMode_seesNothingThatTsoForbids() throws Exception {
        check("native", Queztl::nativeCommand);
    }

    private static void check(String mode, Function<String[], List<String>> command)
            throws Exception {
        SuiteGuest guest = SuiteGuest.build("litmus");
        String[] line = guest.arguments("-c", "" + VCPUS, "-m", "512M", "--append", "quiet");
        List<String> lines =
                SuiteGuest.run(command.apply(line), "litmus." + mode + ".console", MINUTES)
                        .out()
                        .lines()
                        .toList();
        lines.stream().filter(l -> l.startsWith("@")).forEach(System.out::println);
        assertThat(lines).as("the guest came to its end").contains("@end");
        assertThat(lines).noneMatch(l -> l.startsWith("@fail"));
        assertThat(lines).filteredOn(l -> l.startsWith("@pass")).hasSize(TESTS);
    }
}
