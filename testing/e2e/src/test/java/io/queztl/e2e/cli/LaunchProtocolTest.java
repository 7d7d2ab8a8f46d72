package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.runner.ExitStatus;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** How {@code queztl run} starts its processes, and which classes they load. */
@Timeout(900)
@ThroughLauncher
class LaunchProtocolTest extends OwnFoldersFixture {
    /** An AOT cache loads all its classes at once, which would hide those that are needed. */
    private static final Launcher WITHOUT_CACHE = new Launcher(Queztl.LAUNCHER.script(), "off");

    /**
     * Runs a command that must succeed, with a class log for each of its processes.
     *
     * @return all that it has printed
     */
    private String logClasses(Launcher launcher, String input, String... arguments)
            throws Exception {
        ProcessBuilder builder =
                new OwnFolders(folder, launcher.command(List.of())).builder(arguments);
        builder.environment()
                .put(
                        "_JAVA_OPTIONS",
                        "-Xlog:class+load:file=%s/classes-%%p:none".formatted(folder));
        Process process = builder.redirectErrorStream(true).start();
        try (OutputStream in = process.getOutputStream()) {
            in.write(input.getBytes(StandardCharsets.UTF_8));
        }
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }

    /** Returns the class log of the one process that has loaded a class. */
    private List<String> classesOf(String loaded) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            for (Path file : files.filter(each -> each.toString().contains("classes-")).toList()) {
                List<String> lines = Files.readAllLines(file);
                if (lines.stream().anyMatch(line -> line.startsWith(loaded))) {
                    return lines;
                }
            }
        }
        throw new AssertionError("no process has loaded " + loaded);
    }

    private static boolean isOfFrontEnd(String line) {
        return line.startsWith("picocli.") || line.startsWith("org.eclipse.jetty.");
    }

    @Test
    void warmRun_loadsNoClassOfPicocliOrJetty() throws Exception {
        own.done("run", "--exec", "true");
        logClasses(WITHOUT_CACHE, "", "run", "--exec", "true");

        assertThat(classesOf("io.queztl.runner.VmRunner "))
                .noneMatch(LaunchProtocolTest::isOfFrontEnd);
    }

    @Test
    void specFromAPipe_startsDetached_inARunnerWithoutPicocli() throws Exception {
        String kernel = "--kernel=" + TinyKernel.HALT.write(folder);
        String spec = own.done("run", "--print-spec", "--name=a", "-m=16M", "-p=80", kernel);

        String output = logClasses(WITHOUT_CACHE, spec, "run", "-d", "--spec", "/dev/stdin");

        assertThat(output).contains("queztl: port 80 ").endsWith("\na\n");
        assertThat(own.done("logs", "a")).doesNotContain("port 80");
        assertThat(classesOf("io.queztl.cli.RunnerEntry "))
                .noneMatch(LaunchProtocolTest::isOfFrontEnd);
    }

    /** Containers that share /tmp have equal process ids, of which the JVM warns. */
    @Test
    void warningOfTheJvm_isNoPartOfTheOutput() throws Exception {
        String script =
                """
                file=/tmp/hsperfdata_$(id -un)/$$
                mkdir -p -m 755 "${file%/*}" && exec 7>"$file" && flock 7 && exec "$@"
                """;
        ProcessBuilder builder =
                new OwnFolders(folder, WITHOUT_CACHE.command(List.of())).builder("ps", "-q");
        builder.command().addAll(0, List.of("sh", "-c", script, "sh"));
        assertThat(Tool.run(builder)).isEmpty();
    }

    @Test
    void runnerThatFails_reportsItsStatusOnce_andLeavesNoVm() throws Exception {
        Path kernel = Files.writeString(folder.resolve("kernel"), "not a kernel");

        own.refused(ExitStatus.BOOT, kernel.toString(), "run", "-d", "--kernel=" + kernel);

        assertThat(own.done("ps", "-aq")).isEmpty();
    }

    @Test
    void runner_takesItsClassesFromTheLaunchersAotCache() throws Exception {
        Prerequisites.require(!Queztl.LAUNCHER.aot().equals("off"), "an AOT cache");
        String kernel = "--kernel=" + TinyKernel.HALT.write(folder);

        logClasses(Queztl.LAUNCHER, "", "run", "-d", "-m=16M", kernel);

        assertThat(classesOf("io.queztl.cli.RunnerEntry "))
                .filteredOn(line ->
                        line.matches("io.queztl.runner.(RunnerMain|DetachedRun|PersistentRun) .*"))
                .hasSize(3)
                .allMatch(line -> line.endsWith("source: shared objects file"));
    }
}
