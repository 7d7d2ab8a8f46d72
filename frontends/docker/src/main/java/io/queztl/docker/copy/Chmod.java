package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.DockerfileException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The value of {@code --chmod}: an octal mode, or clauses such as {@code u=rwX,go-w} as for
 * chmod(1).
 *
 * @param text empty to keep each file's mode
 */
public record Chmod(String text) {
    /** Keeps each file's mode. */
    public static final Chmod NONE = new Chmod("");

    private static final String OCTAL = "0*[0-7]{1,4}";
    private static final Pattern ACTION = Pattern.compile("([-+=])([ugo]|[rwxXst]*+)");
    private static final Pattern CLAUSE = Pattern.compile("[ugoa]*+(?:" + ACTION + "){1,9}");
    private static final int ALL = 07777;

    /** Refuses any other text. */
    public Chmod {
        if (!text.isEmpty() && !text.matches(OCTAL)) {
            for (String clause : text.split(",", -1)) {
                if (!CLAUSE.matcher(clause).matches()) {
                    throw new DockerfileException(
                            "--chmod takes an octal number or a mode such as u+x,go=rX, not '%s'"
                                    .formatted(DockerfileException.shown(text)));
                }
            }
        }
    }

    /** Its part of a cache key. */
    String key() {
        return text.isEmpty() ? "-1" : text.matches(OCTAL) ? "" + apply(0, false) : text;
    }

    /** The new mode of a file. */
    int apply(int old, boolean folder) {
        if (text.isEmpty()) {
            return old;
        }
        if (Character.isDigit(text.charAt(0))) {
            return Integer.parseInt(text, 8);
        }
        int mode = old;
        for (String clause : text.split(",")) {
            int affected = affected(clause);
            for (Matcher action = ACTION.matcher(clause); action.find(); ) {
                int bits = affected & bits(action.group(2), mode, folder);
                mode =
                        switch (action.group(1)) {
                            case "+" -> mode | bits;
                            case "-" -> mode & ~bits;
                            default -> mode & ~affected | bits;
                        };
            }
        }
        return mode;
    }

    private static int affected(String clause) {
        int bits = 0;
        for (int at = 0; Character.isLetter(clause.charAt(at)); at++) {
            bits |=
                    switch (clause.charAt(at)) {
                        case 'u' -> 04700;
                        case 'g' -> 02070;
                        case 'o' -> 01007;
                        default -> ALL;
                    };
        }
        return bits == 0 ? ALL : bits;
    }

    private static int bits(String letters, int mode, boolean folder) {
        int bits = 0;
        for (char letter : letters.toCharArray()) {
            bits |=
                    switch (letter) {
                        case 'r' -> 0444;
                        case 'w' -> 0222;
                        case 'x' -> 0111;
                        case 'X' -> folder || (mode & 0111) != 0 ? 0111 : 0;
                        case 's' -> 06000;
                        case 't' -> 01000;
                        default -> (mode >> 3 * "ogu".indexOf(letter) & 7) * 0111;
                    };
        }
        return bits;
    }
}
