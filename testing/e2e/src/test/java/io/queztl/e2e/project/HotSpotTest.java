package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.emulator.jvm.HotSpot;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The JVM's options that the launcher and these tests share. */
class HotSpotTest {
    /**
     * Starts the JVM but no program. It adds the flags that {@link HotSpot} sets later, which
     * WhiteBox would ignore if they were gone.
     */
    private static final String STRICT_JAVA =
            """
            #!/bin/sh
            for word; do
                shift
                case $word in
                    -XX:+IgnoreUnrecognizedVMOptions | -XX:-DisplayVMOutput) ;;
                    *) set -- "$@" "$word" ;;
                esac
            done
            exec '%s/bin/java' --dry-run -XX:TieredStopAtLevel=4 -XX:FreqInlineSize=100 \\
                -XX:InlineSmallCode=1000 -XX:NewSize=64m "$@"
            """;

    @Test
    void compilers_takeOrdersFromTheTranslator() {
        assertThat(HotSpot.available()).isTrue();
    }

    /** The launcher hides an option that a JDK has dropped, and the JVM's warning about it. */
    @ParameterizedTest
    @ValueSource(strings = {"ps", "daemon"})
    void launchersOptions_areAllKnownToThisJvm(String command, @TempDir Path strict)
            throws Exception {
        Path java = Path.of(System.getProperty("java.home"));
        Files.copy(java.resolve("release"), strict.resolve("release"));
        Path program = Files.createDirectory(strict.resolve("bin")).resolve("java");
        Files.writeString(program, STRICT_JAVA.formatted(java));
        assertThat(program.toFile().setExecutable(true)).isTrue();
        ProcessBuilder builder =
                new ProcessBuilder(Launcher.ROOT.resolve("queztl").toString(), command);
        builder.environment().put("QUEZTL_JDK", strict.toString());
        builder.environment().put("QUEZTL_AOT", "off");
        assertThat(Tool.run(builder))
                .contains("compiler directives added")
                .doesNotContainIgnoringCase("warning", "unrecognized", "error");
    }

    @Test
    void launcher_hasTheOptionsOfTheTests() throws Exception {
        String launcher = Files.readString(Path.of("../../queztl"));
        assertThat(launcher)
                .contains("-XX:+WhiteBoxAPI", "queztl-hotspot.jar", "boot/regions.json")
                .contains(
                        "-XX:-DontCompileHugeMethods", "-XX:MaxInlineSize=80", "-XX:-ClipInlining")
                // The tests have the JVM verify what is generated; users need not wait for that.
                .contains("-XX:-BytecodeVerificationRemote");
    }
}
