package io.queztl.docker.http;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The table that decides for each field and query parameter of Docker's API whether it is applied,
 * draws a warning or is refused. The rows are in {@code options.txt}, which explains their syntax.
 */
public final class OptionTable {
    /** The engine's table. */
    public static final OptionTable ENGINE = new OptionTable(Resources.text("options.txt"));

    private final Map<String, List<OptionRule>> sections = new LinkedHashMap<>();

    /**
     * Reads a table.
     *
     * @throws IllegalArgumentException if a line is malformed
     */
    OptionTable(String text) {
        List<OptionRule> section = new ArrayList<>();
        List<OptionRule> awaitingAdvice = new ArrayList<>();
        for (String line : text.lines().toList()) {
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            List<String> words = words(line);
            if (line.startsWith(" ")) {
                for (OptionRule rule : awaitingAdvice) {
                    section.add(rule.with(line.strip()));
                }
                awaitingAdvice.clear();
            } else if (line.startsWith("warned ") || line.startsWith("refused ")) {
                awaitingAdvice.add(objection(line));
            } else if (!awaitingAdvice.isEmpty()) {
                break;
            } else if (line.startsWith("[") && line.endsWith("]")) {
                section = new ArrayList<>();
                sections.put(line.substring(1, line.length() - 1), section);
            } else if (line.startsWith("applied ")) {
                for (String field : words.subList(1, words.size())) {
                    section.add(
                            new OptionRule(OptionRule.Verdict.APPLIED, field, "", List.of(), ""));
                }
            } else if (line.startsWith("include ") && sections.containsKey(words.get(1))) {
                for (OptionRule rule : rules(words.get(1))) {
                    section.add(words.size() > 2 ? rule.below(words.get(2)) : rule);
                }
            } else {
                throw new IllegalArgumentException("malformed row of options: " + line);
            }
        }
        if (!awaitingAdvice.isEmpty()) {
            throw new IllegalArgumentException("no advice for " + awaitingAdvice.getLast().field());
        }
    }

    private static List<String> words(String text) {
        return text.isBlank() ? List.of() : List.of(text.strip().split(" +"));
    }

    private static OptionRule objection(String line) {
        String[] columns = line.split("\\|", -1);
        List<String> first = words(columns[0]);
        if (first.size() != 2 || columns.length < 2 || columns.length > 3) {
            throw new IllegalArgumentException("malformed row of options: " + line);
        }
        return new OptionRule(
                OptionRule.Verdict.valueOf(first.getFirst().toUpperCase(Locale.ROOT)),
                first.getLast(),
                columns[1].strip(),
                columns.length > 2 ? words(columns[2]) : List.of(),
                "");
    }

    /** The routes that have rows, such as {@code POST /containers/create}. */
    public List<String> routes() {
        return sections.keySet().stream().filter(name -> name.contains(" /")).toList();
    }

    /** The rows of a route; none if it takes no fields. */
    public List<OptionRule> rules(String route) {
        return List.copyOf(sections.getOrDefault(route, List.of()));
    }
}
