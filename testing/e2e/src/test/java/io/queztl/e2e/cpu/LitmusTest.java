package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.cluster.TestCluster;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.emulator.ExecutionMode;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The memory model and locked instructions as a guest with several vCPUs sees them: {@code
 * testing/e2e/suites/litmus}. What x86-TSO forbids must not be seen; how often the rest was, is
 * printed.
 */
@LongTest
class LitmusTest {
    private static final int VCPUS = 4;
    private static final int TESTS = 90;
    private static final int MINUTES = 30;
    private static final List<String> QUIET = List.of("--append", "quiet");

    @ParameterizedTest
    @MethodSource("io.queztl.e2e.support.Modes#usual")
    void litmusTests_seeNothingThatTsoForbids(ExecutionMode mode) throws Exception {
        check(mode.toString(), QUIET, line -> Queztl.command(mode, line));
    }

    @Soak
    @ParameterizedTest(allowZeroInvocations = true)
    @MethodSource("io.queztl.e2e.support.Modes#unusual")
    void otherModes_seeNothingThatTsoForbids(ExecutionMode mode) throws Exception {
        litmusTests_seeNothingThatTsoForbids(mode);
    }

    @Test
    void forcedNativeMode_seesNothingThatTsoForbids() throws Exception {
        check("native", QUIET, Queztl::nativeCommand);
    }

    /** Frames are delayed at random, which reorders the connections, and the clocks are skewed. */
    @ParameterizedTest
    @ValueSource(strings = {"off", "always"})
    void acrossNodes_seesNothingThatTsoForbids(String nativeMode) throws Exception {
        Map<String, String> faults =
                Map.of(
                        "QUEZTL_JAVA_OPTIONS",
                        "-Dqueztl.dsm.jitterMicros=200 -Dqueztl.dsm.skewPercent=5 -Dqueztl.cpu.native="
                                + nativeMode);
        try (TestCluster cluster = TestCluster.start(VCPUS, faults)) {
            List<String> options =
                    List.of(
                            "--nodes",
                            "" + VCPUS,
                            "--transport",
                            "tcp",
                            "--append",
                            "quiet litmus_divisor=200");
            check(
                    "nodes-" + nativeMode,
                    options,
                    line -> {
                        // The launcher of a demo node needs the cluster's folders.
                        ProcessBuilder node = cluster.node(1).builder(line);
                        List<String> command = new ArrayList<>(List.of("/usr/bin/env"));
                        Stream.of("XDG_RUNTIME_DIR", "XDG_DATA_HOME")
                                .forEach(name ->
                                        command.add(name + "=" + node.environment().get(name)));
                        command.addAll(node.command());
                        return command;
                    });
        }
    }

    private static void check(
            String mode, List<String> options, Function<String[], List<String>> command)
            throws Exception {
        SuiteGuest guest = SuiteGuest.build("litmus");
        String[] line =
                guest.arguments(
                        Stream.concat(Stream.of("-c", "" + VCPUS, "-m", "512M"), options.stream())
                                .toArray(String[]::new));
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
