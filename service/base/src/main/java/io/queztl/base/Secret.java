package io.queztl.base;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import org.jspecify.annotations.Nullable;

/**
 * A password, token or key. A log or a message that prints it, or a record that contains it, shows
 * {@value #HIDDEN}. In the JSON of a record it is a string.
 */
public final class Secret {
    /** What is printed in place of a secret. */
    public static final String HIDDEN = "***";

    private final String text;

    private Secret(String text) {
        this.text = text;
    }

    /** Wraps a text. Call it where the text is read or generated. */
    public static Secret of(String text) {
        return new Secret(text);
    }

    /** Returns the text. Call it only where the secret is checked, sent, stored or handed out. */
    public String reveal() {
        return text;
    }

    /** Returns whether the text is empty. */
    public boolean isEmpty() {
        return text.isEmpty();
    }

    /** Compares in a time that does not depend on where the texts differ. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Secret secret
                && MessageDigest.isEqual(
                        text.getBytes(StandardCharsets.UTF_8),
                        secret.text.getBytes(StandardCharsets.UTF_8));
    }

    /** Is constant, since hash codes get printed. */
    @Override
    public int hashCode() {
        return 0;
    }

    @Override
    public String toString() {
        return HIDDEN;
    }
}
