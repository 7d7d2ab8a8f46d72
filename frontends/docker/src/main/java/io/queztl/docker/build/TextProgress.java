package io.queztl.docker.build;

import io.queztl.docker.http.JsonLines;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Progress in the words of Docker's classic builder, which some clients parse. */
record TextProgress(OutputStream out, Set<String> warned) implements BuildProgress {
    /** Standard error is shown between these two. */
    private static final String RED = "\033[91m";

    private static final String PLAIN = "\033[0m";

    TextProgress(OutputStream out) {
        this(out, new HashSet<>());
    }

    @Override
    public void step(int number, int total, String instruction) throws IOException {
        write("Step %d/%d : %s\n".formatted(number, total, instruction));
    }

    @Override
    public void cached() throws IOException {
        detail("Using cache");
    }

    @Override
    public void detail(String text) throws IOException {
        write(" ---> " + text + "\n");
    }

    @Override
    public void output(byte[] bytes, boolean errors) throws IOException {
        String text = new String(bytes, StandardCharsets.UTF_8);
        write(errors ? RED + text + PLAIN : text);
    }

    @Override
    public void warning(String text) throws IOException {
        if (warned.add(text)) {
            write("[Warning] " + text + "\n");
        }
    }

    private void write(String text) throws IOException {
        JsonLines.write(out, Map.of("stream", text));
    }
}
