package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import io.queztl.e2e.support.Queztl;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * A user of the command line with no VMs of its own. Commands run in this JVM, which saves time.
 */
public record Laptop(Path folder) {
    public Home home() {
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.put("XDG_DATA_HOME", folder.toString());
        environment.put("XDG_RUNTIME_DIR", folder.toString());
        return new Home(environment);
    }

    /** Runs a line of arguments, which spaces separate. */
    public Queztl.Result run(String line, String input) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status =
                Cli.run(
                        home(),
                        new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8)),
                        out,
                        err,
                        line.split(" ", -1));
        return new Queztl.Result(
                status, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
    }

    public String done(String line) {
        Queztl.Result result = run(line, "");
        assertThat(result.status()).as("%s: %s", line, result).isZero();
        return result.out().strip();
    }

    public void refused(int status, String message, String line) {
        Queztl.Result result = run(line, "");
        assertThat(result.err()).as(line).contains(message).hasLineCount(1);
        assertThat(result.status()).as(result.err()).isEqualTo(status);
    }
}
