package io.queztl.api.spec;

import io.queztl.base.CommandException;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** The syntax of the labels of a cluster's nodes. */
public final class NodeLabels {
    private static final Pattern KEY = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_./-]{0,127}");
    private static final Pattern VALUE = Pattern.compile("[A-Za-z0-9_.-]{0,63}");

    private NodeLabels() {}

    /**
     * Checks a label.
     *
     * @throws CommandException if it is invalid
     */
    public static void check(String key, String value) {
        if (!KEY.matcher(key).matches()) {
            throw CommandException.usage(
                    "invalid node label '%s': use at most 128 letters, digits, '.', '_', '/' and '-', starting with a letter or digit."
                            .formatted(key));
        }
        if (!VALUE.matcher(value).matches()) {
            throw CommandException.usage(
                    "invalid value '%s' of node label '%s': use at most 63 letters, digits, '.', '_' and '-'."
                            .formatted(value, key));
        }
    }

    /**
     * Parses labels of the form {@code KEY=VALUE}, or {@code KEY} for an empty value.
     *
     * @throws CommandException if one is invalid, or a key has two values
     */
    public static Map<String, String> parse(List<String> texts) {
        Map<String, String> labels = new TreeMap<>();
        for (String text : texts) {
            String[] parts = text.split("=", 2);
            String value = parts.length > 1 ? parts[1] : "";
            check(parts[0], value);
            String earlier = labels.put(parts[0], value);
            if (earlier != null && !earlier.equals(value)) {
                throw CommandException.usage(
                        "the node label '%s' has two values; give only one.".formatted(parts[0]));
            }
        }
        return labels;
    }

    /** Returns a label as {@link #parse} reads it. */
    public static String text(String key, String value) {
        return value.isEmpty() ? key : key + "=" + value;
    }

    /** Returns labels sorted by key, and separated by commas. */
    public static String text(Map<String, String> labels) {
        StringJoiner texts = new StringJoiner(",");
        new TreeMap<>(labels).forEach((key, value) -> texts.add(text(key, value)));
        return texts.toString();
    }
}
