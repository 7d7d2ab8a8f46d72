package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.limits.Ports;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;

/** A registry of Debian's package {@code docker-registry} on the loopback address. */
public final class LocalRegistry implements AutoCloseable {

    private final Process process;
    private final String host;

    private LocalRegistry(Process process, String host) {
        this.process = process;
        this.host = host;
    }

    /**
     * Starts one; the test is skipped where there is none.
     *
     * @param folder where it keeps everything
     */
    public static LocalRegistry start(Path folder) throws Exception {
        Prerequisites.require(
                Files.isExecutable(Path.of("/usr/bin/docker-registry")),
                "docker-registry is not installed");
        String host = "127.0.0.1:" + Ports.reserve();
        Path settings = folder.resolve("registry.yml");
        Files.writeString(
                settings,
                """
                version: 0.1
                storage:
                  filesystem:
                    rootdirectory: %s
                http:
                  addr: %s
                """
                        .formatted(folder.resolve("registry"), host));
        Path log = folder.resolve("registry.log");
        Process process =
                new ProcessBuilder("docker-registry", "serve", settings.toString())
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        LocalRegistry registry = new LocalRegistry(process, host);
        await("the registry's start").until(() -> !process.isAlive() || registry.answers());
        assertThat(process.isAlive()).as(Files.readString(log)).isTrue();
        return registry;
    }

    private boolean answers() {
        try {
            HttpURLConnection connection =
                    (HttpURLConnection)
                            URI.create("http://" + host + "/v2/").toURL().openConnection();
            return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        } catch (IOException e) {
            return false;
        }
    }

    /** Its address and port. */
    public String host() {
        return host;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
