package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * A guest that a script of {@code testing/e2e/suites} builds.
 *
 * @param values the KEY=VALUE lines that the script prints, by key
 */
public record SuiteGuest(Map<String, List<String>> values) {
    /** The scripts, and what guests compile. */
    public static final Path SUITES = Path.of("suites").toAbsolutePath();

    /** Where the tests leave what guests and scripts have printed. */
    private static final Path RESULTS = Path.of("target", "suites").toAbsolutePath();

    private static final int BUILD_MINUTES = 60;

    /** Has it built by its script, unless that has been done. */
    public static SuiteGuest build(String name, String... arguments)
            throws IOException, InterruptedException {
        List<String> script =
                new ArrayList<>(List.of("sh", SUITES.resolve("build.sh").toString(), name));
        script.addAll(List.of(arguments));
        Queztl.Result result = run(script, name + ".build", BUILD_MINUTES);
        assertThat(result.status()).as(result.err()).isZero();
        Map<String, List<String>> values = new HashMap<>();
        for (String line : result.out().lines().toList()) {
            String[] parts = line.split("=", 2);
            if (parts.length == 2) {
                values.computeIfAbsent(parts[0], key -> new ArrayList<>()).add(parts[1]);
            }
        }
        return new SuiteGuest(values);
    }

    /** What the script has said of a key, of which there is one. */
    public String value(String key) {
        return values.getOrDefault(key, List.of()).getFirst();
    }

    /** The arguments of {@code queztl} that boot it, and more. */
    public String[] arguments(String... more) {
        List<String> all = new ArrayList<>(List.of("run", "--kernel", value("kernel")));
        all.addAll(List.of("--initrd", value("initrd")));
        all.addAll(List.of(more));
        return all.toArray(String[]::new);
    }

    /**
     * Runs a command without input to its end, or until the time is over.
     *
     * @param name of the files in {@code target/suites} that keep what it prints
     */
    public static Queztl.Result run(List<String> command, String name, int minutes)
            throws IOException, InterruptedException {
        Path out = Files.createDirectories(RESULTS).resolve(name);
        Path errors = RESULTS.resolve(name + ".errors");
        Process process =
                new ProcessBuilder(command)
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(out.toFile())
                        .redirectError(errors.toFile())
                        .start();
        int status;
        try {
            process.waitFor(minutes, TimeUnit.MINUTES);
        } finally {
            status = process.destroyForcibly().waitFor();
        }
        Queztl.Result result =
                new Queztl.Result(
                        status,
                        new String(Files.readAllBytes(out), StandardCharsets.UTF_8),
                        new String(Files.readAllBytes(errors), StandardCharsets.UTF_8));
        result.note(command);
        return result;
    }
}
