package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.e2e.support.OwnFolders;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A daemon that a test has started through the launcher, with its log in a file. */
public final class RunningDaemon {
    private final Home home;
    private final Process process;
    private final Path log;
    private @Nullable Api api;

    private RunningDaemon(Home home, Process process, Path log) {
        this.home = home;
        this.process = process;
        this.log = log;
    }

    /** Starts one that also listens on a free port of the loopback address. */
    public static RunningDaemon start(OwnFolders own) throws IOException {
        return start(command(own), own.folder());
    }

    /** Returns the command of {@link #start(OwnFolders)} with further options. */
    public static ProcessBuilder command(OwnFolders own, String... options) {
        ProcessBuilder command = own.builder("daemon", "--listen", "127.0.0.1:0");
        command.command().addAll(List.of(options));
        return command;
    }

    /** Runs any {@code queztl daemon} with a new log in a folder, and waits until it listens. */
    public static RunningDaemon start(ProcessBuilder command, Path folder) throws IOException {
        Path log = Files.createTempFile(folder, "daemon-", ".log");
        Process process = command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        RunningDaemon daemon =
                new RunningDaemon(new Home(Map.copyOf(command.environment())), process, log);
        boolean hasPort = command.command().stream().anyMatch(word -> word.startsWith("--listen"));
        String ready = hasPort ? "for clients with the token" : "listening on the socket";
        await("the daemon's start").until(() -> !process.isAlive() || daemon.log().contains(ready));
        assertThat(daemon.log()).contains(ready);
        return daemon;
    }

    public Process process() {
        return process;
    }

    public long pid() {
        return process.pid();
    }

    /** Returns all that it has logged. */
    public String log() throws IOException {
        // Unlike Files.readString, this accepts half a character at the end.
        return new String(Files.readAllBytes(log), StandardCharsets.UTF_8);
    }

    /** Returns the URL of its port, without a slash at the end. */
    public String address() throws IOException {
        return log().replaceFirst("(?s).*?listening on (https?://[^/]*)/.*", "$1");
    }

    /** Returns the owner's token. */
    public String token() throws IOException {
        return Files.readString(DataFolder.of(home).resolve("daemon/token")).strip();
    }

    /** Returns the owner's client of its port, which must not have TLS. */
    public synchronized Api api() throws Exception {
        if (api == null) {
            api = new Api(address(), token());
        }
        return api;
    }

    /** Returns the URL that {@code queztl web} would print. */
    public String webConsole() throws IOException {
        return address() + "/#" + token();
    }

    /** Whether a process is the standby runner for containers of any daemon. */
    public static boolean isStandby(ProcessHandle process) {
        try {
            // Its forks have the same command line, but not its pipe.
            return ProcessText.commandLine(process)
                            .contains("-D" + QueztlProgram.STANDBY + "=START")
                    && Files.readSymbolicLink(Path.of("/proc/" + process.pid(), "fd", "0"))
                            .toString()
                            .startsWith("pipe:");
        } catch (IOException e) {
            return false; // It has ended.
        }
    }

    public void kill() {
        process.destroyForcibly().onExit().join();
    }
}
