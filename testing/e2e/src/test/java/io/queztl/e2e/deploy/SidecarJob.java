package io.queztl.e2e.deploy;

import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.testcontainers.containers.BindMode;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.ImageFromDockerfile;

/** The job of {@link KubeletTest}'s CI pod. It has Testcontainers, and no class of Queztl. */
final class SidecarJob {
    private SidecarJob() {}

    public static void main(String[] arguments) throws Exception {
        Path site = Files.createDirectory(Path.of("site").toAbsolutePath());
        Files.writeString(site.resolve("index.html"), "from the workspace\n");
        // Testcontainers tries a bind in an image of this name, which it cannot pull here.
        ImageFromDockerfile image =
                new ImageFromDockerfile("alpine:3.17")
                        .withFileFromPath("busybox", Path.of("/usr/bin/busybox"))
                        .withFileFromString("Dockerfile", "FROM scratch\nCOPY busybox /busybox\n");
        try (GenericContainer<?> web = new GenericContainer<>(image)) {
            web.withCommand("/busybox", "httpd", "-f", "-h", "/site")
                    .withFileSystemBind(site.toString(), "/site", BindMode.READ_ONLY)
                    .withExposedPorts(80)
                    .waitingFor(Wait.forHttp("/").withStartupTimeout(Duration.ofMinutes(3)))
                    .start();
            URI page = URI.create("http://%s:%d/".formatted(web.getHost(), web.getMappedPort(80)));
            try (InputStream in = page.toURL().openStream()) {
                in.transferTo(System.out);
            }
            System.out.print(web.execInContainer("/busybox", "echo", "from exec").getStdout());
        }
    }
}
