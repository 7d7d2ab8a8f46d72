package io.queztl.guests.mirror;

import java.math.BigInteger;
import java.util.List;

/** The order of package versions (deb-version(7)). */
final class DebianVersion {
    private DebianVersion() {}

    /** Returns a positive number if the first version is newer, and 0 if both are equal. */
    static int compare(String first, String second) {
        List<String> a = parts(first);
        List<String> b = parts(second);
        int order = 0;
        for (int i = 0; order == 0 && i < a.size(); i++) {
            order = comparePart(a.get(i), b.get(i));
        }
        return order;
    }

    /** Returns the epoch, the upstream version and the revision. */
    private static List<String> parts(String version) {
        int colon = version.indexOf(':');
        String rest = version.substring(colon + 1);
        int dash = rest.lastIndexOf('-');
        return List.of(
                version.substring(0, Math.max(colon, 0)),
                dash < 0 ? rest : rest.substring(0, dash),
                dash < 0 ? "" : rest.substring(dash + 1));
    }

    /** Compares runs of other characters and runs of digits in turn. */
    private static int comparePart(String a, String b) {
        int i = 0;
        int j = 0;
        while (i < a.length() || j < b.length()) {
            for (; weight(a, i) != 0 || weight(b, j) != 0; i++, j++) {
                if (weight(a, i) != weight(b, j)) {
                    return weight(a, i) - weight(b, j);
                }
            }
            String x = digits(a, i);
            String y = digits(b, j);
            int order = new BigInteger("0" + x).compareTo(new BigInteger("0" + y));
            if (order != 0) {
                return order;
            }
            i += x.length();
            j += y.length();
        }
        return 0;
    }

    /** A tilde sorts before the end of a run, which is 0, and letters before other characters. */
    private static int weight(String text, int at) {
        if (at >= text.length() || isDigit(text.charAt(at))) {
            return 0;
        }
        char c = text.charAt(at);
        return c == '~' ? -1 : Character.isLetter(c) ? c : c + 256;
    }

    private static String digits(String text, int from) {
        int end = from;
        while (end < text.length() && isDigit(text.charAt(end))) {
            end++;
        }
        return text.substring(from, end);
    }

    private static boolean isDigit(char c) {
        return c >= '0' && c <= '9';
    }
}
