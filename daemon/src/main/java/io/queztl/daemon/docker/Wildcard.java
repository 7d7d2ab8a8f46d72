package io.queztl.daemon.docker;

import java.util.regex.Pattern;

/** Patterns of Docker's: {@code *} and {@code ?} are anything without a slash. */
final class Wildcard {
    private Wildcard() {}

    /** As an expression of Java's. */
    static String expression(String pattern) {
        StringBuilder expression = new StringBuilder();
        for (char c : pattern.toCharArray()) {
            expression.append(c == '*' ? "[^/]*" : c == '?' ? "[^/]" : Pattern.quote("" + c));
        }
        return expression.toString();
    }
}
