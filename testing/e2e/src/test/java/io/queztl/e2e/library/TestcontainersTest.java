package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.store.snapshot.ReadyStore;
import io.queztl.testcontainers.QueztlStrategy;
import io.queztl.testkit.LongTest;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.utility.DockerImageName;

/**
 * Testcontainers for Java finds and starts the engine on its class path. {@link OutsideProjectTest}
 * has its modules for databases, in a Maven project of its own.
 */
class TestcontainersTest extends OwnFoldersFixture {
    /** What a user's test does; its argument is the image. */
    static final class WebServer {
        public static void main(String[] arguments) throws Exception {
            // Fails here if the engine does not start; Testcontainers would try the host's Docker.
            System.out.println(new QueztlStrategy().getTransportConfig().getDockerHost());
            try (GenericContainer<?> server =
                    new GenericContainer<>(DockerImageName.parse(arguments[0]))) {
                server.withCommand("httpd", "-f", "-v", "-h", "/srv")
                        .withCopyToContainer(Transferable.of("copied"), "/srv/index.html")
                        .withExposedPorts(80)
                        .waitingFor(Wait.forHttp("/").withStartupTimeout(Duration.ofMinutes(10)))
                        .start();
                URI page = URI.create("http://127.0.0.1:" + server.getMappedPort(80));
                try (InputStream in = page.toURL().openStream()) {
                    System.out.println(
                            "page: " + new String(in.readAllBytes(), StandardCharsets.UTF_8));
                }
                System.out.print("exec: " + server.execInContainer("uname").getStdout());
                System.out.println(server.getContainerInfo().getRawValues().get("ReadySnapshot"));
            }
        }
    }

    private HttpServer registry;
    private String image;

    @BeforeEach
    void serveImage() throws Exception {
        registry = ExampleImages.serve(Path.of("/bin/busybox"));
        image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
    }

    @AfterEach
    void removeImage() throws Exception {
        registry.stop(0);
        own.run("rmi", "-f", image);
    }

    private ProcessBuilder usersTests() {
        ProcessBuilder tests =
                new OwnFolders(folder, Queztl.java(WebServer.class, image)).builder();
        tests.environment().remove("DOCKER_HOST");
        return tests;
    }

    @Test
    void container_isStartedReachedAndRemoved() throws Exception {
        assertThat(Tool.run(usersTests())).contains("page: copied\n", "exec: Linux\n");
        assertThat(own.done("images")).contains(image.replaceFirst(":1$", ""));
        assertThat(own.done("ps", "-aq")).isEmpty();
        assertThat(folder.resolve("queztl/ready")).doesNotExist();
    }

    /** Each run has other labels, ports and file times. */
    @Test
    @LongTest
    void secondRun_getsTheReadySnapshotOfTheFirst() throws Exception {
        ProcessBuilder tests = usersTests();
        tests.environment().put("QUEZTL_READY", "true");
        assertThat(Tool.run(tests)).contains("page: copied\n", "Used=false");
        ReadyStore snapshots = new ReadyStore(new Home(Map.copyOf(tests.environment())));
        await("the twin's snapshot").until(() -> !snapshots.list().isEmpty());
        assertThat(Tool.run(tests)).contains("page: copied\n", "Used=true");
        assertThat(own.done("prune", "-f", "ready")).hasLineCount(1);
    }
}
