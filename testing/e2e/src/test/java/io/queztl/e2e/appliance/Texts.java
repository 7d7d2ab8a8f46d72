package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;

/** Waits for what other processes write. */
final class Texts {
    static final Duration PATIENCE = Duration.ofMinutes(15);

    private Texts() {}

    static String read(Path file) throws IOException {
        return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    }

    /** Returns the last group of a pattern, once a process has written it to a file. */
    static String await(Process writer, Path file, String pattern) throws Exception {
        Pattern wanted = Pattern.compile(pattern);
        Awaitility.await("'%s' in %s".formatted(pattern, file))
                .atMost(PATIENCE)
                .until(() -> !writer.isAlive() || wanted.matcher(read(file)).find());
        String text = read(file);
        Matcher found = wanted.matcher(text);
        assertThat(found.find()).as("'%s' in %s:%n%s", pattern, file, text).isTrue();
        return found.group(found.groupCount());
    }
}
