package io.queztl.e2e.project;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.ShellText;
import io.queztl.e2e.docker.DockerPlugins;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedCache;
import io.queztl.guests.stock.StockGuest;
import io.queztl.testkit.Prerequisites;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** The shell of a reader of the manual, who has Queztl, Docker's clients and an empty home. */
final class ReaderShell implements AutoCloseable {
    private static final Duration COMMAND_LIMIT = Duration.ofMinutes(10);

    /** Every process that the page starts inherits this variable. */
    private static final String MARK = "TRANSCRIPT_FOLDER";

    record Result(int status, String output) {}

    private final Path folder;
    private final Path home;
    private final Process bash;
    private int commands;

    /** Starts the shell with its files in an empty folder. */
    ReaderShell(Path folder) throws IOException, InterruptedException {
        this.folder = folder;
        home = folder.resolve("home");
        ProcessBuilder builder =
                new ProcessBuilder("bash", "--norc")
                        .directory(Files.createDirectories(home.resolve("work")).toFile())
                        .redirectError(ProcessBuilder.Redirect.DISCARD);
        Map<String, String> environment = builder.environment();
        environment.keySet().removeIf(name -> name.matches("(XDG|DOCKER)_.*"));
        environment.put(MARK, folder.toString());
        environment.put("HOME", home.toString());
        environment.put("XDG_RUNTIME_DIR", Files.createDirectory(folder.resolve("run")).toString());
        environment.put("DOCKER_HOST", "unix://" + folder.resolve("no-engine"));
        environment.put("CHECKOUT", Launcher.ROOT.toString());
        environment.put("MAVEN_HOME_FOLDER", System.getProperty("user.home") + "/.m2");
        String java = System.getProperty("java.home");
        environment.put("JAVA_HOME", java);
        environment.put("PATH", installPrograms() + ":" + java + "/bin:" + System.getenv("PATH"));
        fillCache(environment);
        bash = builder.start();
    }

    private Path installPrograms() throws IOException {
        Path bin = Files.createDirectory(folder.resolve("bin"));
        Path queztl = bin.resolve("queztl");
        Files.writeString(
                queztl,
                "#!/bin/sh\nexec %s \"$@\"\n".formatted(ShellText.quoted(Queztl.command())));
        assertThat(queztl.toFile().setExecutable(true)).isTrue();
        link(bin, "target/docker-cli/bin/docker");
        if (System.getenv("QUEZTL_MVN") instanceof String maven) {
            link(bin, maven);
        }
        DockerPlugins.install(folder);
        Files.move(folder.resolve("config"), home.resolve(".docker"));
        return bin;
    }

    private static void link(Path into, String program) throws IOException {
        Path file = Launcher.ROOT.resolve(program);
        Prerequisites.require(Files.exists(file), file + " is not installed");
        Files.createSymbolicLink(into.resolve(file.getFileName()), file);
    }

    private void fillCache(Map<String, String> environment)
            throws IOException, InterruptedException {
        StockGuest guest = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {});
        environment.put("KERNEL", guest.kernel().toString());
        environment.put("BUSYBOX", guest.busybox().toString());
        Path cache = home.resolve(".cache");
        environment.put("XDG_CACHE_HOME", cache.toString());
        SharedCache.folder("debian", cache);
        SharedCache.warmStarts(cache);
        ExampleImages.pullStandIns(cache, guest.busybox(), environment);
    }

    /** Runs a command; its output names the folders as the pages do. */
    Result run(String command) throws IOException, InterruptedException {
        Path script = Files.writeString(folder.resolve("command"), command + "\n");
        // A process in the background keeps writing to the file of its own command.
        Path output = folder.resolve("output-" + commands++);
        Writer keyboard = bash.outputWriter(UTF_8);
        keyboard.write(". '%s' </dev/null >'%s' 2>&1; echo $?\n".formatted(script, output));
        keyboard.flush();
        BufferedReader statuses = bash.inputReader(UTF_8);
        await(command)
                .atMost(COMMAND_LIMIT)
                .pollInterval(Duration.ofMillis(20))
                .failFast("the shell has ended", () -> !bash.isAlive())
                .until(statuses::ready);
        return new Result(Integer.parseInt(statuses.readLine()), read(output));
    }

    private String read(Path output) throws IOException {
        return new String(Files.readAllBytes(output), UTF_8)
                .replace(home.toString(), "/home/you")
                .replace(folder.resolve("run").toString(), "/run/user/1000");
    }

    /** Kills what the page has started, and then what a daemon was starting meanwhile. */
    @Override
    public void close() {
        for (int round = 0; round < 3; round++) {
            List<ProcessHandle> started =
                    ProcessHandle.allProcesses()
                            .filter(each ->
                                    folder.toString()
                                            .equals(ProcessText.environment(each).get(MARK)))
                            .toList();
            started.forEach(ProcessHandle::destroyForcibly);
            started.forEach(each -> each.onExit().orTimeout(1, TimeUnit.MINUTES).join());
        }
    }
}
