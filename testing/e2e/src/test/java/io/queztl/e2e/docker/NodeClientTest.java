package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Testcontainers for Node.js and dockerode, from npm, with the engine's socket: {@code
 * testing/e2e/node}.
 */
@LongTest
@Timeout(3600)
class NodeClientTest extends DockerFixture {
    private String run(String release, String file) throws Exception {
        Path project = Npm.project(folder, release);
        Files.copy(Path.of("node", file), project.resolve(file));
        ProcessBuilder tests = builder().command("node", "--test-reporter=tap", file);
        tests.environment().put("IMAGE", image);
        tests.environment().put("TMPDIR", folder.toString());
        return Tool.run(tests.directory(project.toFile()));
    }

    @Test
    void testcontainers_runsTheExamplesOfItsManual() throws Exception {
        assertThat(run("testcontainers@12.2.4", "containers.test.mjs"))
                .contains("# pass 6\n# fail 0\n");
    }

    @Test
    void dockerode_makesItsEverydayCalls() throws Exception {
        assertThat(run("dockerode@5.0.1", "dockerode.test.mjs")).contains("# pass 4\n# fail 0\n");
    }
}
