package io.queztl.e2e.project;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a command of the documentation must do, from {@code examples.txt}, whose head explains it.
 *
 * @param left why the command is not run, or null
 * @param slow whether only {@code ./dev test --all} runs it
 * @param steps what is awaited on its terminal and typed there, in this order
 * @param status its exit status
 */
record ExpectedExample(@Nullable String left, boolean slow, List<Step> steps, int status) {
    /**
     * One step of the dialogue.
     *
     * @param awaited what the command prints, or null
     * @param typed what is typed, or null
     * @param last whether it comes when the commands behind this one are through
     */
    record Step(@Nullable Pattern awaited, @Nullable String typed, boolean last) {}

    /** Whether the command goes on while those behind it run. */
    boolean staysUp() {
        return steps.stream().anyMatch(Step::last);
    }

    /** All of them, by the command. */
    static Map<String, ExpectedExample> read() throws IOException {
        Map<String, ExpectedExample> all = new LinkedHashMap<>();
        String text;
        try (InputStream in =
                Objects.requireNonNull(ExpectedExample.class.getResourceAsStream("examples.txt"))) {
            text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
        for (String entry : text.split("(?m)^\\$ ")) {
            List<String> lines = entry.lines().toList();
            if (lines.isEmpty() || lines.getFirst().startsWith("#")) {
                continue;
            }
            if (all.put(lines.getFirst(), parse(lines)) != null) {
                throw new IOException("examples.txt has this twice: " + lines.getFirst());
            }
        }
        return all;
    }

    /** A line, or Ctrl-A x, which is written as the help writes it. */
    private static String typed(String text) {
        return text.equals("Ctrl-A x") ? "\001x" : text + "\r";
    }

    private static ExpectedExample parse(List<String> lines) throws IOException {
        String left = null;
        boolean slow = false;
        boolean last = false;
        int status = 0;
        List<Step> steps = new ArrayList<>();
        for (String line : lines.subList(1, lines.size())) {
            String[] words = line.strip().split(" ", 2);
            String rest = words.length == 2 ? words[1] : "";
            switch (words[0]) {
                case "left:" -> left = rest;
                case "slow" -> slow = true;
                case "prints" ->
                        steps.add(new Step(Pattern.compile(rest, Pattern.MULTILINE), null, last));
                case "types" -> steps.add(new Step(null, typed(rest), last));
                case "meanwhile" -> last = true;
                case "status" -> status = Integer.parseInt(rest);
                case "", "#" -> {}
                default -> throw new IOException("examples.txt: '" + line + "'");
            }
        }
        return new ExpectedExample(left, slow, steps, status);
    }
}
