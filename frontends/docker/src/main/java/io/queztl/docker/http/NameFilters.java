package io.queztl.docker.http;

import io.queztl.docker.dockerfile.Glob;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/** Matches names against the patterns of clients' filters, in bounded time. */
public final class NameFilters {
    /** Characters that a regular expression may read of one name; names have at most 63. */
    private static final int MOST_READS = 100_000;

    private NameFilters() {}

    /**
     * The filter {@code reference}: a wildcard pattern for an image's name, with or without tag.
     */
    public static boolean reference(String pattern, String name) {
        String[] requested = pattern.split("/", -1);
        String[] parts = name.split("/", -1);
        if (requested.length != parts.length) {
            return false;
        }
        for (int i = 0; i < parts.length; i++) {
            boolean anyTag = i == parts.length - 1 && requested[i].indexOf(':') < 0;
            if (!Glob.ofName(requested[i]).matches(parts[i])
                    && !(anyTag && Glob.ofName(requested[i] + ":*").matches(parts[i]))) {
                return false;
            }
        }
        return true;
    }

    /** The filter {@code name} for a container, whose name matches with or without its slash. */
    public static boolean container(String expression, String name) {
        return name(expression, name) || name(expression, "/" + name);
    }

    /**
     * The filter {@code name}: a regular expression. One that is malformed or backtracks without
     * end counts as plain text.
     */
    public static boolean name(String expression, String name) {
        try {
            return Pattern.compile(expression).matcher(new CountedText(name)).find();
        } catch (PatternSyntaxException | TooManyReads | StackOverflowError e) {
            return name.contains(expression);
        }
    }

    private static final class TooManyReads extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    /** Text that ends a match by an exception after {@link #MOST_READS}. */
    private static final class CountedText implements CharSequence {
        private final String text;
        private int reads;

        CountedText(String text) {
            this.text = text;
        }

        @Override
        public char charAt(int index) {
            if (++reads > MOST_READS) {
                throw new TooManyReads();
            }
            return text.charAt(index);
        }

        @Override
        public int length() {
            return text.length();
        }

        @Override
        public CharSequence subSequence(int start, int end) {
            return text.subSequence(start, end);
        }

        @Override
        public String toString() {
            return text;
        }
    }
}
