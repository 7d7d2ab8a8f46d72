package io.queztl.e2e.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ShellText;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Shells, completion, the window's size and {@code prune}, on a running VM. */
@LongTest
@Timeout(600)
@ThroughLauncher
class EverydayCommandsTest {
    @TempDir Path folder = Path.of("");

    private OwnFolders own() {
        return new OwnFolders(folder);
    }

    @AfterEach
    void stopAll() throws Exception {
        own().stopAll();
    }

    /**
     * Types into a program on a terminal, where {@code queztl} is on the PATH; returns what it
     * shows.
     */
    private String type(String program, String keys) throws Exception {
        Path launcher =
                Files.writeString(
                        folder.resolve("queztl.sh"),
                        "#!/bin/sh\nexec %s \"$@\"\n"
                                .formatted(ShellText.quoted(own().launcher())));
        assertThat(launcher.toFile().setExecutable(true)).isTrue();
        Path bin = Files.createDirectories(folder.resolve("bin"));
        Files.move(launcher, bin.resolve("queztl"), StandardCopyOption.REPLACE_EXISTING);
        ProcessBuilder builder = own().builder().command("script", "-qec", program, "/dev/null");
        builder.environment().merge("PATH", bin.toString(), (old, first) -> first + ":" + old);
        builder.environment()
                .putAll(Map.of("TERM", "xterm", "SHELL", "/bin/sh", "HISTFILE", "/dev/null"));
        Process process = builder.directory(folder.toFile()).redirectErrorStream(true).start();
        try (OutputStream in = process.getOutputStream()) {
            in.write(keys.getBytes(UTF_8));
            in.flush();
            return new String(process.getInputStream().readAllBytes(), UTF_8);
        }
    }

    @Test
    void runningVm_isEnteredMeasuredAndCompleted_andKeepsWhatItNeeds() throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/usr/bin/zsh")) && Files.exists(Path.of("/usr/bin/fish")),
                "zsh or fish is not installed");
        own().done("volume", "create", "data");
        own().done(
                        "run",
                        "-d",
                        "--name=website",
                        "-m=128M",
                        "--volume=data:/d",
                        "--exec",
                        "echo out; echo err >&2; sleep 1000");
        Files.createFile(folder.resolve("variables.env"));

        assertThat(type("queztl shell website; echo status $?", "tty; exit 7\n"))
                .contains("/dev/pts/", "status 7");
        assertThat(own().run("logs", "--split", "website"))
                .isEqualTo(new Queztl.Result(0, "out\n", "err\n"));
        assertThat(own().done("stats", "--json"))
                .contains("\"name\":\"website\"", "\"netSentBytes\"");

        // Ctrl-A goes to the start of the line, where echo makes it print what was completed.
        String keys =
                "queztl she\twe\t\001echo +\nqueztl cp we\t\001echo +\nqueztl run --accel=so\t--env-file var\t\001echo +\nexit\n";
        String[] completed = {
            "+queztl shell website\r",
            "+queztl cp website:\r",
            "+queztl run --accel=software --env-file variables.env\r"
        };
        assertThat(type("bash --norc", "source <(queztl completion bash)\n" + keys))
                .contains(completed);
        assertThat(
                        type(
                                "zsh -f",
                                "bindkey -e; autoload compinit; compinit -Du; source <(queztl completion zsh)\n"
                                        + keys))
                .contains(completed);
        assertThat(
                        type(
                                "fish -Nc 'queztl completion fish | source; complete -C \"queztl shell we\"; complete -C \"queztl run --env-file=var\"'",
                                ""))
                .contains("website\r", "--env-file=variables.env");

        own().done("snapshot", "website", "saved");
        own().done("rm", "-f", "website");
        assertThat(own().done("prune", "-n", "volumes", "stock")).isEmpty();
        assertThat(own().done("df", "-v"))
                .containsPattern("volumes +data .* needed by snapshot 'saved'");
        assertThat(own().done("prune", "-f", "volumes", "snapshots"))
                .isEqualTo("snapshots saved\nvolumes data\n");
    }

    @Test
    void serialConsole_followsTheWindow() throws Exception {
        String guest =
                "touch /d/ready; for i in $(seq 100); do [ \"$(stty size)\" != '50 120' ] || break; sleep 0.3; done; echo size $(stty size)";
        String resize =
                "(until [ -e ready ]; do sleep 0.1; done; stty -F /dev/tty rows 50 cols 120) &";

        assertThat(
                        type(
                                "stty rows 30 cols 90; %s queztl run -m 128M --volume .:/d --exec %s"
                                        .formatted(resize, ShellText.quoted(guest)),
                                ""))
                .contains("size 50 120");
    }
}
