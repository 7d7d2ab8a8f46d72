package io.queztl.cli.common;

import java.util.Collection;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Suggests a command or option for a typo. */
public final class Suggestion {
    /** Other tools' names for our commands and options. */
    private static final Map<String, String> ELSEWHERE =
            Map.ofEntries(
                    Map.entry("inspect", "image inspect"),
                    Map.entry("ls", "ps"),
                    Map.entry("list", "ps"),
                    Map.entry("start", "run"),
                    Map.entry("attach", "exec"),
                    Map.entry("ssh", "shell"),
                    Map.entry("du", "df"),
                    Map.entry("top", "stats"),
                    Map.entry("create", "run"),
                    Map.entry("--ram", "--memory"),
                    Map.entry("--smp", "--cpus"),
                    Map.entry("--drive", "--disk"));

    private Suggestion() {}

    /**
     * The candidate that is closest to what was typed.
     *
     * @return null if none is close
     */
    public static @Nullable String of(String typed, Collection<String> candidates) {
        String word = typed.split("=", 2)[0];
        String known = ELSEWHERE.get(word);
        if (known != null && candidates.contains(known.split(" ", 2)[0])) {
            return known;
        }
        if (word.length() < 3) {
            return null;
        }
        String best = null;
        int least = Math.max(1, word.replace("-", "").length() / 3) + 1;
        for (String each : candidates) {
            int distance = distance(word, each);
            if (distance < least) {
                least = distance;
                best = each;
            }
        }
        return best;
    }

    /** The edit distance: insertions, deletions, substitutions and swaps of adjacent letters. */
    static int distance(String a, String b) {
        int[][] d = new int[a.length() + 1][b.length() + 1];
        for (int i = 0; i <= a.length(); i++) {
            for (int j = 0; j <= b.length(); j++) {
                if (i == 0 || j == 0) {
                    d[i][j] = i + j;
                    continue;
                }
                int change = a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1;
                int least =
                        Math.min(d[i - 1][j - 1] + change, Math.min(d[i - 1][j], d[i][j - 1]) + 1);
                if (i > 1
                        && j > 1
                        && a.charAt(i - 1) == b.charAt(j - 2)
                        && a.charAt(i - 2) == b.charAt(j - 1)) {
                    least = Math.min(least, d[i - 2][j - 2] + 1);
                }
                d[i][j] = least;
            }
        }
        return d[a.length()][b.length()];
    }
}
