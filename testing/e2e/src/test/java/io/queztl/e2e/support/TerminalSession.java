package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ShellText;
import io.queztl.limits.Evidence;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A shell on a terminal of its own, which {@code script(1)} makes. */
public final class TerminalSession {
    private TerminalSession() {}

    /** Starts one that runs a script in a folder; the test is skipped where none can be made. */
    public static Process start(Path folder, String script) throws IOException {
        Prerequisites.require(Files.exists(Path.of("/usr/bin/script")), "script is not installed");
        Files.writeString(folder.resolve("session"), script);
        return new ProcessBuilder("script", "-qec", "sh session", "/dev/null")
                .directory(folder.toFile())
                .redirectErrorStream(true)
                .start();
    }

    /** Runs a command on a terminal, and returns what that shows; the command must succeed. */
    public static String run(ProcessBuilder command) throws IOException, InterruptedException {
        Prerequisites.require(Files.exists(Path.of("/usr/bin/script")), "script is not installed");
        String line = ShellText.quoted(command.command());
        return Tool.run(command.command("script", "-qec", line, "/dev/null"));
    }

    /** Waits until the terminal shows a text. */
    public static void await(Process session, String text) throws IOException {
        StringBuilder seen = new StringBuilder();
        int b;
        while (!seen.toString().contains(text) && (b = session.getInputStream().read()) >= 0) {
            seen.append((char) b);
        }
        Evidence.note("terminal: " + seen);
        assertThat(seen.toString()).contains(text);
    }
}
