package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** The patterns of a {@code .dockerignore}: the last one that matches a path decides. */
public final class IgnoreRules {
    /** The longest pattern, here and in {@code COPY}: that of a path on Linux. */
    public static final int MAX_PATTERN = 4096;

    private IgnoreRules() {}

    /**
     * Whether a file is excluded, by its own path or by that of a folder above it.
     *
     * @param rules the text of the file
     */
    public static boolean excludes(String rules, String path) {
        List<String> names = names(path);
        for (String pattern : patterns(rules).reversed()) {
            boolean exception = pattern.startsWith("!");
            if (matches(names(pattern.substring(exception ? 1 : 0)), names)) {
                return !exception;
            }
        }
        return false;
    }

    /** The patterns of a file as clean relative paths; an exception begins with {@code !}. */
    public static List<String> patterns(String rules) {
        List<String> patterns = new ArrayList<>();
        for (String line : rules.lines().toList()) {
            String rule = line.strip();
            String mark = rule.startsWith("!") ? "!" : "";
            String path = String.join("/", names(rule.substring(mark.length()).strip()));
            if (!line.startsWith("#") && rule.length() <= MAX_PATTERN && !path.isEmpty()) {
                patterns.add(mark + path);
            }
        }
        return patterns;
    }

    /** The names of a path, with {@code .} and {@code ..} resolved; none leads above the root. */
    public static List<String> names(String path) {
        List<String> names = new ArrayList<>();
        for (String name : path.split("/", -1)) {
            if (name.equals("..")) {
                if (!names.isEmpty()) {
                    names.removeLast();
                }
            } else if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        return names;
    }

    private static boolean matches(List<String> pattern, List<String> path) {
        // How many names of the path the pattern can have consumed so far.
        BitSet consumed = new BitSet();
        consumed.set(0);
        for (int i = 0; i < pattern.size() && !consumed.isEmpty(); i++) {
            String part = pattern.get(i);
            BitSet next = new BitSet();
            if (part.equals("**")) {
                int least = consumed.nextSetBit(0) + (i == pattern.size() - 1 ? 1 : 0);
                next.set(least, path.size() + 1);
            } else {
                Glob glob = Glob.ofName(part);
                consumed.stream()
                        .filter(count -> count < path.size() && glob.matches(path.get(count)))
                        .forEach(count -> next.set(count + 1));
            }
            consumed = next;
        }
        return consumed.nextSetBit(1) > 0;
    }
}
