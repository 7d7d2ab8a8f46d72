package io.queztl.linux;

import java.util.regex.Pattern;

/**
 * Hides the secrets that can be recognized within a text, and so need not be a {@code Secret}: the
 * logins of URLs, and join tokens. It is for text from users and other programs that a message
 * quotes.
 */
public final class Redaction {
    private static final String HIDDEN = "***";

    private Redaction() {}

    /** Compiled on first use: most messages need none. */
    private static final class Patterns {
        /** Digits before a path are a port. A password may contain '/' and '@' unescaped. */
        static final Pattern PASSWORD =
                Pattern.compile("(://[^\\s/:\\[\"]{0,256}:)(?!\\d{1,5}[/,])[^\\s\"]{0,2048}@");

        /** Some servers take a token in place of the user's name. */
        static final Pattern TOKEN_AS_USER =
                Pattern.compile("(://)[^\\s/:\\[\"@]{20,2048}(?::\\*{3})?@");

        static final Pattern JOIN_TOKEN = Pattern.compile("queztl1\\.[\\w.-]{20,}");
    }

    /** Returns the text with three stars in place of each such secret. */
    public static String apply(String text) {
        String shown = text;
        if (shown.contains("://") && shown.contains("@")) {
            shown = Patterns.PASSWORD.matcher(shown).replaceAll("$1" + HIDDEN + "@");
            shown = Patterns.TOKEN_AS_USER.matcher(shown).replaceAll("$1" + HIDDEN + "@");
        }
        return shown.contains("queztl1.")
                ? Patterns.JOIN_TOKEN.matcher(shown).replaceAll(HIDDEN)
                : shown;
    }
}
