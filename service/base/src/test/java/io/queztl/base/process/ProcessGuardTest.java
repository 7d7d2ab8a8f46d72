package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.limits.SecondCase;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Programs that wait for room on a disk, which is a small tmpfs. */
@Timeout(120)
class ProcessGuardTest {
    @TempDir Path folder = Path.of("");

    private static int run(String... command) throws Exception {
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
    }

    @Test
    @SecondCase
    void programOnAFullDisk_isEnded() throws Exception {
        String mount = folder.toString();
        assumeTrue(
                run("mount", "-o", "size=1M", "-t", "tmpfs", "tmpfs", mount) == 0,
                "a tmpfs can be mounted by root only");
        try {
            try (OutputStream out = Files.newOutputStream(folder.resolve("all"))) {
                while (true) {
                    out.write(new byte[4096]);
                }
            } catch (IOException e) {
                // It is full.
            }
            Process program = new ProcessBuilder("sleep", "1000").start();
            try (ProcessGuard guard =
                    new ProcessGuard(program, "test", folder, Duration.ofMillis(10))) {
                assertThat(program.waitFor()).isNotZero();
                assertThat(guard.full()).isTrue();
            }
        } finally {
            assertThat(run("umount", mount)).isZero();
        }
    }

    @Test
    void programThatIsDone_isNotBlamed() throws Exception {
        Process program = new ProcessBuilder("true").start();
        try (ProcessGuard guard = new ProcessGuard(program, "test", folder)) {
            assertThat(program.waitFor()).isZero();
            assertThat(guard.full()).isFalse();
        }
    }
}
