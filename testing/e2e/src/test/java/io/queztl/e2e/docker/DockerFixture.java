package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedImage;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** A daemon for each test, an image with busybox in it, and Docker's command line. */
public abstract class DockerFixture extends OwnFoldersFixture {
    /** Only the client of Debian's package: it is unpacked, and no Docker is installed. */
    private static final Path UNPACKED = Path.of("target", "docker").toAbsolutePath();

    private String client = "";
    public String image = "";
    public Process daemon;

    @BeforeEach
    void start() throws Exception {
        client = client();
        image = SharedImage.name();
        daemon = own.builder("daemon").redirectErrorStream(true).start();
        assertThat(daemon.inputReader().readLine()).contains("queztld");
        if (!SharedImage.isStored()) {
            done("pull", "-q", image);
        }
    }

    @AfterEach
    void stop() throws Exception {
        daemon.destroyForcibly().onExit().join();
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
        return "unix://" + folder + "/queztl/docker-engine";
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
        return new Queztl.Result(process.exitValue(), out, Files.readString(err));
    }

    /** Runs a script whose argument is the image. */
    Queztl.Result python(String script) throws Exception {
        ProcessBuilder builder = builder().command("/usr/bin/python3", "-c", script, image);
        Process process = builder.redirectErrorStream(true).start();
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Queztl.Result(process.waitFor(), out, "");
    }

    public String done(String... arguments) throws Exception {
        Queztl.Result result = docker("", arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }
}
