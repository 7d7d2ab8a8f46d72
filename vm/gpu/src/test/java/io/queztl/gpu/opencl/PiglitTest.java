package io.queztl.gpu.opencl;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The OpenCL tests of Debian's piglit, with the guest's driver and with PoCL. {@code
 * -Dqueztl.piglit.every=N} runs every Nth test, {@code -Dqueztl.piglit.only=PATTERN} some by name,
 * and {@code -Dqueztl.piglit.pocl=false} leaves PoCL out, which takes most of the time.
 */
@LongTest
class PiglitTest {
    private static final Path PIGLIT = Path.of("/usr/lib/x86_64-linux-gnu/piglit");
    private static final Pattern RESULT = Pattern.compile("PIGLIT: \\{\"result\": \"(\\w+)\"");
    private static final int SECONDS = 120;

    @TempDir Path folder = Path.of("");

    /** Commands by the name of the test. */
    private static SortedMap<String, List<String>> tests() throws IOException {
        SortedMap<String, List<String>> tests = new TreeMap<>();
        try (Stream<Path> files = Files.walk(PIGLIT)) {
            files.forEach(file -> {
                String name = PIGLIT.relativize(file).toString();
                if (name.matches("bin/cl-(api|custom|program)-(?!tester).*")) {
                    tests.put(name, List.of(file.toString()));
                } else if (name.matches(
                        "(tests/cl/program|generated_tests/cl)/.*\\.(cl|program_test)")) {
                    tests.put(name, List.of(PIGLIT + "/bin/cl-program-tester", file.toString()));
                }
            });
        }
        return tests;
    }

    private static String result(TestGpu.Output output) {
        return RESULT.matcher(output.text())
                .results()
                .map(each -> each.group(1))
                .reduce((_, last) -> last)
                .orElse("crash");
    }

    @Test
    void device_passesMostOfWhatPoclPasses() throws Exception {
        Prerequisites.require(Files.isDirectory(PIGLIT), "piglit is not installed");
        boolean compare = Boolean.parseBoolean(System.getProperty("queztl.piglit.pocl", "true"));
        Path logs = Files.createDirectories(Path.of("target/piglit"));
        Map<String, Integer> own = new TreeMap<>();
        Map<String, Integer> pocl = new TreeMap<>();
        List<String> behind = new ArrayList<>();
        int number = 0;
        try (TestGpu gpu = new TestGpu(TestGpu.simulator(folder, 1L << 30, 100), folder)) {
            for (Map.Entry<String, List<String>> test : tests().entrySet()) {
                if (!test.getKey().matches(System.getProperty("queztl.piglit.only", ".*"))
                        || number++ % Integer.getInteger("queztl.piglit.every", 1) != 0) {
                    continue;
                }
                TestGpu.Output output = gpu.run(null, SECONDS, test.getValue());
                String result = result(output);
                String other =
                        compare
                                ? result(
                                        gpu.run(
                                                "/etc/OpenCL/vendors/pocl.icd",
                                                SECONDS,
                                                test.getValue()))
                                : "pass";
                own.merge(result, 1, Integer::sum);
                pocl.merge(other, 1, Integer::sum);
                // A test skips itself if the device does not advertise what it needs.
                if (!result.matches("pass|skip")) {
                    System.out.printf(
                            "%s: %s%s%n", test.getKey(), result, compare ? ", PoCL: " + other : "");
                    Files.writeString(logs.resolve(test.getKey().replace('/', '_')), output.text());
                    if (other.equals("pass")) {
                        behind.add(test.getKey());
                    }
                }
            }
        }
        System.out.printf(
                "piglit: Queztl %s, PoCL %s; the logs of failures are in %s%n",
                own, compare ? pocl : "not run", logs.toAbsolutePath());
        int passed = own.getOrDefault("pass", 0);
        assertThat(passed)
                .as("of those that PoCL passes, these fail: %s", behind)
                .isPositive()
                .isGreaterThanOrEqualTo(9 * behind.size());
    }
}
