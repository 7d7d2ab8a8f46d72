package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Queztl;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What a VM costs its host that has nothing to do. */
@Timeout(300)
class IdleTest {
    private static final int MEBIBYTE = 1024;

    /** A line of {@code /proc/PID/status}, in KiB. */
    private static int kibibytes(Process process, String name) throws Exception {
        String line =
                Files.readAllLines(Path.of("/proc/" + process.pid() + "/status")).stream()
                        .filter(l -> l.startsWith(name + ":"))
                        .findFirst()
                        .orElseThrow();
        return Integer.parseInt(line.replaceAll("\\D", ""));
    }

    @Test
    void idleVm_givesBackWhatItsBootTook() throws Exception {
        // A guest that is restored from the cache has no boot whose memory could be returned.
        List<String> line = Queztl.command("run", "--cold", "--exec", "echo up; sleep 1000");
        Process process =
                new ProcessBuilder(line).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        try {
            process.getOutputStream().close();
            assertThat(process.inputReader().readLine()).isEqualTo("up");
            await("a smaller heap")
                    .failFast(() -> !process.isAlive())
                    .until(() ->
                            kibibytes(process, "VmHWM") - kibibytes(process, "VmRSS")
                                    >= 40 * MEBIBYTE);
        } finally {
            process.destroy();
            assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        }
    }
}
