package io.queztl.e2e.engine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/** The known differences, from {@code differences.txt}, which describes its format. */
final class Differences {
    private final List<Pattern> patterns = new ArrayList<>();
    private final StringBuilder manual = new StringBuilder();

    Differences() throws IOException {
        String section = "";
        try (InputStream in =
                Objects.requireNonNull(Differences.class.getResourceAsStream("differences.txt"))) {
            for (String line : new String(in.readAllBytes(), UTF_8).lines().toList()) {
                if (line.matches("\\[\\w+]")) {
                    section = line;
                } else if (line.startsWith("  = ")) {
                    patterns.add(Pattern.compile(line.substring(4)));
                } else if (section.equals("[queztl]") && !line.isEmpty()) {
                    manual.append(line).append('\n');
                }
            }
        }
    }

    boolean isListed(String difference) {
        return patterns.stream().anyMatch(pattern -> pattern.matcher(difference).matches());
    }

    /** Returns the list of the manual. */
    String manual() {
        return manual.toString();
    }
}
