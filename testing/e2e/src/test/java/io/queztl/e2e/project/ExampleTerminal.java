package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.limits.Evidence;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;

/** A command line in a shell on a terminal of its own, which {@code script(1)} makes. */
final class ExampleTerminal implements AutoCloseable {
    private static final int MINUTES = 10;

    private final String line;
    private final Process process;
    private final Thread reader;
    private final StringBuilder printed = new StringBuilder();
    private int seen;

    ExampleTerminal(String line, Path folder, Map<String, String> environment) throws IOException {
        this.line = line;
        ProcessBuilder builder =
                new ProcessBuilder("script", "-qfec", line, "/dev/null")
                        .directory(folder.toFile())
                        .redirectErrorStream(true);
        builder.environment().putAll(environment);
        // What is kept is looked for in the home.
        builder.environment().remove("XDG_DATA_HOME");
        process = builder.start();
        reader = new Thread(this::read, "terminal");
        reader.start();
    }

    private void read() {
        byte[] buffer = new byte[8192];
        try (InputStream in = process.getInputStream()) {
            int length;
            while ((length = in.read(buffer)) >= 0) {
                String text = new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
                synchronized (this) {
                    printed.append(text.replace("\r", ""));
                }
            }
        } catch (IOException e) {
            // It is closed while it prints.
        }
    }

    /** Does what is expected before, or when, the commands behind this one are through. */
    void play(ExpectedExample expected, boolean last) throws IOException, InterruptedException {
        for (ExpectedExample.Step step : expected.steps()) {
            if (step.last() != last) {
                continue;
            }
            if (step.awaited() != null) {
                await(step.awaited());
            }
            if (step.typed() != null) {
                OutputStream keyboard = process.getOutputStream();
                keyboard.write(step.typed().getBytes(StandardCharsets.UTF_8));
                keyboard.flush();
            }
        }
    }

    private void await(Pattern wanted) {
        try {
            Awaitility.await("'%s' to print '%s'".formatted(line, wanted))
                    .atMost(Duration.ofMinutes(MINUTES))
                    .until(() -> {
                        boolean ended = !reader.isAlive();
                        boolean found = find(wanted);
                        assertThat(found || !ended).as("'%s' prints '%s'", line, wanted).isTrue();
                        return found;
                    });
        } finally {
            synchronized (this) {
                Evidence.note("$ %s\n%s".formatted(line, printed));
            }
        }
    }

    private synchronized boolean find(Pattern wanted) {
        Matcher matcher = wanted.matcher(printed);
        boolean found = matcher.find(seen);
        if (found) {
            seen = matcher.end();
        }
        return found;
    }

    /** Waits for its end. */
    void end(int status) throws InterruptedException {
        boolean ended = process.waitFor(MINUTES, TimeUnit.MINUTES);
        reader.join(1000);
        synchronized (this) {
            assertThat(ended).as("'%s' ends; it printed:%n%s", line, printed).isTrue();
            assertThat(process.exitValue()).as("%s%n%s", line, printed).isEqualTo(status);
        }
    }

    @Override
    public void close() {
        process.descendants().forEach(ProcessHandle::destroy);
        process.destroy();
    }
}
