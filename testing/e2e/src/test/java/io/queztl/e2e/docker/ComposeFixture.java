package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.SharedCache;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * One engine with its own image store for the projects in {@code testing/e2e/compose}. After each
 * test, its project is taken down and must have left nothing.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class ComposeFixture {
    private static final Path PROJECTS = Launcher.ROOT.resolve("testing/e2e/compose");
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    /** The copy of the current project. */
    Path project = PROJECTS.resolve("images");

    private Path folder = Path.of("");
    private String host = "";
    private List<String> tracesBefore = List.of();

    @BeforeAll
    void startEngine(@TempDir Path temporary) throws Exception {
        folder = temporary;
        DockerPlugins.install(folder);
        Path cache = folder.resolve("cache");
        for (String kernel : List.of("debian", "debian-generic")) {
            SharedCache.folder(kernel, cache);
        }
        SharedCache.warmStarts(cache);
        ProcessBuilder engine = new OwnFolders(folder).builder("docker");
        engine.environment().put("XDG_CACHE_HOME", cache.toString());
        host = Tool.result(engine).out().strip();
        assertThat(host).startsWith("unix://" + folder);
        Tool.run(docker("import", debian().toString(), "debian:12"));
        compose("build");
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

    @AfterAll
    void stopEngine() {
        OwnFolders.endProcesses(folder);
    }

    /** Copies a project, since tests edit its sources, and brings it up. */
    void up(String name, String... options) throws Exception {
        tracesBefore = traces();
        project = folder.resolve(name);
        Tool.run("cp", "-r", PROJECTS.resolve(name).toString(), project.toString());
        compose("up -d", options);
    }

    @AfterEach
    void down() throws Exception {
        compose("down --volumes --rmi local");
        eventually(() ->
                assertThat(traces()).filteredOn(trace -> !tracesBefore.contains(trace)).isEmpty());
        assertThat(traces()).containsAll(tracesBefore);
    }

    /**
     * The engine's objects, the entries of its data and runtime folders, and its VMs' processes.
     */
    private List<String> traces() throws Exception {
        List<String> all = new ArrayList<>();
        for (String list : List.of("ps -aq", "volume ls -q", "network ls -q", "images -aq")) {
            Tool.run(docker(list.split(" "))).lines().forEach(id -> all.add(list + ": " + id));
        }
        // Each store creates its folder and its lock on first use; the events are a log.
        Tool.run("find", folder.resolve("queztl").toString(), "-maxdepth", "3", "-printf", "%P\\n")
                .lines()
                .filter(path ->
                        !path.matches(
                                "(vms|volumes|networks|\\.build-secrets)(/(names|events|\\.?lock))?"))
                .forEach(all::add);
        ProcessHandle.allProcesses()
                .filter(each ->
                        folder.toString()
                                .equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR")))
                .filter(each -> each.info().commandLine().orElse("").contains("RunnerEntry"))
                .filter(each -> !isUnusedStandby(each))
                .forEach(each -> all.add("process " + each.pid()));
        return all;
    }

    /** A standby runner that gets a VM sends its standard error to that VM's log. */
    private static boolean isUnusedStandby(ProcessHandle runner) {
        try {
            return ProcessText.commandLine(runner).contains("-D" + QueztlProgram.STANDBY + "=START")
                    && Files.readSymbolicLink(Path.of("/proc/" + runner.pid() + "/fd/2"))
                            .equals(Path.of("/dev/null"));
        } catch (IOException e) {
            return true; // it has ended
        }
    }

    /** Docker's client in the project's folder, with its default builder. */
    ProcessBuilder docker(String... arguments) throws Exception {
        ProcessBuilder builder = DockerFixture.client(host, folder, arguments);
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

    /** Assertions that may fail for a while. */
    @FunctionalInterface
    interface Check {
        void run() throws Exception;
    }

    /** Repeats a check until it passes. */
    void eventually(Check check) throws Exception {
        long start = System.nanoTime();
        while (true) {
            try {
                check.run();
                return;
            } catch (AssertionError e) {
                if (System.nanoTime() - start > PATIENCE.toNanos()) {
                    throw new AssertionError(e.getMessage() + "\n" + compose("logs --tail 20"), e);
                }
                Thread.sleep(1000);
            }
        }
    }
}
