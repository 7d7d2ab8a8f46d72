package io.queztl.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** Processes at the same time, in a folder of each test's own, which end with it. */
abstract class ProcessesFixture {
    @TempDir Path folder = Path.of("");
    private final List<Process> started = new ArrayList<>();

    @AfterEach
    void endAll() throws InterruptedException {
        for (Process process : started) {
            process.destroyForcibly().waitFor();
        }
    }

    /** Starts one; {@code name} is that of its log. */
    Process start(String name, List<String> command) throws IOException {
        ProcessBuilder builder =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(file(name).toFile());
        builder.environment().put("XDG_RUNTIME_DIR", folder.toString());
        builder.environment().put("XDG_DATA_HOME", folder.toString());
        Process process = builder.start();
        started.add(process);
        return process;
    }

    private Path file(String name) {
        return folder.resolve(name + ".log");
    }

    /** All that one has printed. */
    String log(String name) throws IOException {
        return Files.readString(file(name));
    }

    /** Waits until one has printed a line; returns all that it has. */
    String awaitLine(String name, String line) throws IOException {
        await("'%s' from %s".formatted(line, name))
                .atMost(Duration.ofMinutes(30))
                .until(() ->
                        started.stream().noneMatch(Process::isAlive)
                                || log(name).lines().anyMatch(line::equals));
        assertThat(log(name).lines()).contains(line);
        return log(name);
    }

    /** Waits until one has ended well; returns all that it has printed. */
    String awaitEnd(Process process, String name) throws IOException, InterruptedException {
        assertThat(process.waitFor(10, TimeUnit.MINUTES)).as(log(name)).isTrue();
        assertThat(process.exitValue()).as(log(name)).isZero();
        return log(name);
    }
}
