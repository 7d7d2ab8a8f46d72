package io.queztl.docker.dockerfile;

/** The modifiers of variables that take a pattern: {@code #}, {@code %} and {@code /}. */
record ValuePatterns(Budget budget) {
    String withoutPrefix(String value, String pattern, boolean longest) {
        return trimmed(value, Glob.ofValue(pattern), longest);
    }

    String withoutSuffix(String value, String pattern, boolean longest) {
        return reversed(trimmed(reversed(value), Glob.ofValue(pattern).reversed(), longest));
    }

    private String trimmed(String value, Glob glob, boolean longest) {
        int[] text = value.codePoints().toArray();
        int end = Math.max(0, glob.end(text, 0, longest, budget::matched));
        return new String(text, end, text.length - end);
    }

    private static String reversed(String text) {
        return new StringBuilder(text).reverse().toString();
    }

    /** Replaces the first match, or all of them; each match is the longest at its place. */
    String replaced(String value, String pattern, String replacement, boolean all) {
        Glob glob = Glob.ofValue(pattern);
        int[] text = value.codePoints().toArray();
        if (text.length == 0) {
            return !pattern.isEmpty() && glob.matches("") ? replacement : "";
        }
        StringBuilder result = new StringBuilder();
        boolean searching = true;
        for (int at = 0; at < text.length; ) {
            int end = searching ? glob.end(text, at, true, budget::matched) : -1;
            if (end > at) {
                result.append(replacement);
                Budget.checkValue(result);
                searching = all;
                at = end;
            } else {
                result.appendCodePoint(text[at++]);
            }
        }
        return result.toString();
    }
}
