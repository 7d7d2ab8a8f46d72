package io.queztl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Testcontainers for Node.js, as npm brings it, with the engine's socket: {@code e2e/node}. */
@LongTest
@Timeout(3600)
class NodeClientTest extends DockerFixture {
    private static final String TESTS = "containers.test.mjs";

    /** The current one, or the last that Debian 12's Node.js runs. */
    private static String release() throws Exception {
        int node = Integer.parseInt(Tool.run("node", "--version").split("[v.]")[1]);
        return "testcontainers@" + (node >= 22 ? "12.2.2" : "10.28.0");
    }

    @Test
    void examplesOfItsManual_work() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("npm")), "npm is not installed");
        Path project = Files.createDirectory(folder.resolve("project"));
        Files.copy(Path.of("node", TESTS), project.resolve(TESTS));
        Files.writeString(project.resolve("package.json"), "{}");
        Tool.run(
                new ProcessBuilder("npm", "install", "--ignore-scripts", "--no-audit", release())
                        .directory(project.toFile()));
        ProcessBuilder tests = builder().command("node", "--test-reporter=tap", TESTS);
        tests.environment().put("IMAGE", image);
        tests.environment().put("TMPDIR", folder.toString());
        assertThat(Tool.run(tests.directory(project.toFile()))).contains("# pass 6\n# fail 0\n");
    }
}
