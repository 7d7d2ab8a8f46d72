package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.daemon.DaemonFixture;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * The images for the projects in {@code testing/e2e/compose}. After each test, its project is taken
 * down and must have left nothing.
 */
public abstract class ComposeFixture extends DaemonFixture {
    private static final Path PROJECTS = Launcher.ROOT.resolve("testing/e2e/compose");

    /** The copy of the current project. */
    Path project = PROJECTS.resolve("images");

    private List<String> imagesBefore = List.of();

    @BeforeEach
    void buildImages() throws Exception {
        DockerPlugins.install(folder);
        if (Tool.run(docker("images", "-q", "debian:12")).isEmpty()) {
            Tool.run(docker("import", debian().toString(), "debian:12"));
            compose("build");
            keepImagesForClass();
        }
        imagesBefore = images();
    }

    private List<String> images() throws Exception {
        return Tool.run(docker("images", "-aq")).lines().toList();
    }

    /** Returns the archive of Debian that the projects' images are made from. */
    public static Path debian() throws Exception {
        return archive("compose", PROJECTS.resolve("images/debian.sh"));
    }

    /** Returns what a script makes with mmdebstrap. It is cached, since that takes minutes. */
    static Path archive(String title, Path script) throws Exception {
        String name = "%s-%08x.tar".formatted(title, Files.readString(script).hashCode());
        Path archive = CacheFolder.of(new Home(System.getenv())).folder("suites").resolve(name);
        if (!Files.exists(archive)) {
            Prerequisites.require(
                    Files.exists(Tool.find("mmdebstrap")), "mmdebstrap is not installed");
            // Two test JVMs may need it at once.
            Tool.run(
                    "flock",
                    archive + ".lock",
                    "sh",
                    "-c",
                    "[ -e \"$1\" ] || { \"$0\" \"$1.part\" && mv \"$1.part\" \"$1\"; }",
                    script.toString(),
                    archive.toString());
        }
        return archive;
    }

    /** Copies a project, since tests edit its sources, and brings it up. */
    void up(String name, String... options) throws Exception {

        project = folder.resolve(name);
        Tool.run("cp", "-r", PROJECTS.resolve(name).toString(), project.toString());
        compose("up -d", options);
    }

    @AfterEach
    void down() throws Exception {
        if (project.startsWith(folder)) {
            compose("down --volumes --rmi local");
            await("the project's end").untilAsserted(() -> assertThat(traces()).isEmpty());
            assertThat(images()).hasSameElementsAs(imagesBefore);
        }
    }

    /** Docker's client in the project's folder, with its default builder. */
    ProcessBuilder docker(String... arguments) throws Exception {
        ProcessBuilder builder =
                DockerFixture.client("unix://" + file("docker-engine"), folder, arguments);
        builder.environment().remove("DOCKER_BUILDKIT");
        return builder.directory(project.toFile());
    }

    /** Runs {@code docker compose} with the words of a line and more; returns output and errors. */
    String compose(String line, String... more) throws Exception {
        ProcessBuilder builder = docker(("compose " + line).split(" "));
        builder.command().addAll(List.of(more));
        return Tool.run(builder);
    }

    /** Fetches a page from a service's published port. */
    String page(String service, int port) throws Exception {
        String address = compose("port %s %d".formatted(service, port)).strip();
        return Tool.run("curl", "-fsS", "--noproxy", "*", "--max-time", "60", "http://" + address);
    }

    /** Replaces text in a file of the project. */
    void edit(String file, String old, String replacement) throws Exception {
        Path path = project.resolve(file);
        Files.writeString(path, Files.readString(path).replace(old, replacement));
    }

    /** Repeats a check until it passes; less often than usual, since each starts Compose. */
    static void eventually(ThrowingRunnable check) {
        await("the project").pollInterval(Duration.ofMillis(500)).untilAsserted(check);
    }
}
