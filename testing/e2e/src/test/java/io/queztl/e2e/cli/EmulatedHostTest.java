package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Queztl on other CPUs, which QEMU's user mode emulates. That does not test memory ordering. */
@LongTest
@Timeout(3600)
class EmulatedHostTest extends OwnFoldersFixture {
    private static Path arm64Java = Path.of("");

    @BeforeAll
    static void fetch() throws Exception {
        String printed = Tool.run(Launcher.ROOT.resolve("scripts/emulated-java.sh").toString());
        arm64Java = Path.of(printed.lines().toList().getLast());
    }

    @Test
    void arm64_bootsTheStockGuest() throws Exception {
        assertThat(Tool.run(arm64Java + "/bin/java", "-XshowSettings:properties", "-version"))
                .contains("os.arch = aarch64");
        ProcessBuilder run =
                new ProcessBuilder(
                        new Launcher(Queztl.LAUNCHER.script(), "off")
                                .command(
                                        List.of(),
                                        "run",
                                        // Timer interrupts would take all of a vCPU this slow.
                                        "--time-scale=50",
                                        "-m",
                                        "128M",
                                        "--exec",
                                        "uname -m; echo $((6 * 7)); exit 3"));
        run.environment().putAll(own.builder().environment());
        run.environment().put("QUEZTL_JDK", arm64Java.toString());
        Queztl.Result result = Tool.result(run);
        assertThat(result.out()).as(result.err()).isEqualTo("x86_64\n42\n");
        assertThat(result.status()).as(result.err()).isEqualTo(3);
    }

    @Test
    void aotCacheOfThisHost_worksOnACpuWithoutAvx() throws Exception {
        Path java = Path.of(System.getProperty("java.home"));
        Path old = folder.resolve("old");
        Path qemu = arm64Java.resolve("../../../../../amd64/usr/bin/qemu-x86_64").normalize();
        Files.createDirectories(old.resolve("bin"));
        Files.copy(java.resolve("release"), old.resolve("release"));
        // With AOTMode=on, a JVM fails if it cannot use the cache.
        Files.writeString(
                old.resolve("bin/java"),
                """
                #!/bin/sh
                exec '%s' -cpu Nehalem '%s/bin/java' -XX:AOTMode=on '-XX:AOTCache=%s' "$@"
                """
                        .formatted(qemu, java, cache()));
        assertThat(old.resolve("bin/java").toFile().setExecutable(true)).isTrue();

        ProcessBuilder ps =
                new ProcessBuilder(
                        new Launcher(Queztl.LAUNCHER.script(), "off")
                                .command(List.of(), "ps", "-a"));
        ps.environment().putAll(own.builder().environment());
        ps.environment().put("QUEZTL_JDK", old.toString());
        assertThat(Tool.run(ps)).contains("NAME");
    }

    private static Path cache() throws Exception {
        try (var files = Files.list(Path.of(Queztl.LAUNCHER.aot()))) {
            return files.filter(file -> file.toString().matches(".*/[0-9]+[.]aot"))
                    .findFirst()
                    .orElseThrow();
        }
    }
}
