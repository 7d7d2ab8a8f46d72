package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.daemon.DaemonFixture;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedImage;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** A daemon, an image with busybox in it, and Docker's command line. */
public abstract class DockerFixture extends DaemonFixture {
    /** Only the client of Debian's package: it is unpacked, and no Docker is installed. */
    private static final Path UNPACKED = Path.of("target", "docker").toAbsolutePath();

    private String client = "";
    public String image = "";
    private Instant started = Instant.EPOCH;
    private @Nullable HttpServer registry;

    @BeforeEach
    void pullImage() throws Exception {
        client = client();
        image = SharedImage.name();
        if (!SharedImage.isStored()) {
            done("pull", "-q", image);
        }
        started = Instant.now();
    }

    /** For a test that deletes its image, and so would cost later tests their cached guests. */
    public void useOwnImage() throws Exception {
        registry = ExampleImages.serve(Path.of("/bin/busybox"));
        image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        done("pull", "-q", image);
    }

    @AfterEach
    void stopRegistry() {
        if (registry != null) {
            registry.stop(0);
        }
    }

    /** Returns the lines of {@code docker events} for the time of this test. */
    List<String> events(String... options) throws Exception {
        List<String> words =
                new ArrayList<>(
                        List.of("events", "--since=" + started, "--until=" + Instant.now()));
        words.addAll(List.of(options));
        return done(words.toArray(String[]::new)).lines().toList();
    }

    public static String client() throws Exception {
        Path installed = Tool.find("docker");
        return Files.exists(installed) ? installed.toString() : debiansClient();
    }

    static String debiansClient() throws Exception {
        Path program = UNPACKED.resolve("usr/bin/docker");
        if (!Files.exists(program)) {
            Files.createDirectories(UNPACKED);
            int status =
                    new ProcessBuilder(
                                    "sh",
                                    "-c",
                                    "(apt-get download docker-cli || apt-get download docker.io) && dpkg-deb -x *.deb .")
                            .directory(UNPACKED.toFile())
                            .redirectErrorStream(true)
                            .redirectOutput(UNPACKED.resolve("log").toFile())
                            .start()
                            .waitFor();
            Prerequisites.require(
                    status == 0, "there is no docker, and apt does not bring its client");
        }
        return program.toString();
    }

    /** What DOCKER_HOST is. */
    String host() {
        return "unix://" + file("docker-engine");
    }

    /** The client, for whoever has other streams for it. */
    public ProcessBuilder builder(String... arguments) {
        return command(client, host(), folder, arguments);
    }

    /** The client for any engine, with its configuration in a folder. */
    public static ProcessBuilder client(String host, Path folder, String... arguments)
            throws Exception {
        return command(client(), host, folder, arguments);
    }

    private static ProcessBuilder command(
            String client, String host, Path folder, String... arguments) {
        List<String> words = new ArrayList<>(List.of(client));
        words.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(words);
        builder.environment().put("DOCKER_HOST", host);
        builder.environment().put("DOCKER_CONFIG", folder.resolve("config").toString());
        builder.environment().put("DOCKER_BUILDKIT", "0");
        return builder;
    }

    public Queztl.Result docker(String input, String... arguments) throws Exception {
        Path err = Files.createTempFile(folder, "err", "");
        Process process = builder(arguments).redirectError(err.toFile()).start();
        try (OutputStream in = process.getOutputStream()) {
            in.write(input.getBytes(StandardCharsets.UTF_8));
        }
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor(10, TimeUnit.MINUTES)).isTrue();
        Queztl.Result result = new Queztl.Result(process.exitValue(), out, Files.readString(err));
        result.note(List.of("docker", String.join(" ", arguments)));
        return result;
    }

    /** Runs a script whose argument is the image. */
    Queztl.Result python(String script) throws Exception {
        ProcessBuilder builder = builder().command("/usr/bin/python3", "-c", script, image);
        Process process = builder.redirectErrorStream(true).start();
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        Queztl.Result result = new Queztl.Result(process.waitFor(), out, "");
        result.note(builder.command());
        return result;
    }

    public String done(String... arguments) throws Exception {
        Queztl.Result result = docker("", arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }
}
