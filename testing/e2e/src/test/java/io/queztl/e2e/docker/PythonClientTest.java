package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Docker's SDK for Python, from Debian, with the engine's socket: {@code testing/e2e/python}. */
@LongTest
@Timeout(1800)
class PythonClientTest extends DockerFixture {
    @Test
    void everydayCalls_work() throws Exception {
        Prerequisites.require(
                Files.isDirectory(Path.of("/usr/lib/python3/dist-packages/docker")),
                "python3-docker is not installed");
        assertThat(Tool.run(builder().command("/usr/bin/python3", "python/everyday.py", image)))
                .contains("Ran 9 tests")
                .endsWith("OK\n");
    }
}
