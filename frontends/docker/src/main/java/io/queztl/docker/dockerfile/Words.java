package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.List;

/** Finds where the words of an instruction end. The {@link Lexer} then evaluates each of them. */
public final class Words {
    private Words() {}

    /** Splits at white space that is neither quoted nor escaped; quotes and escapes are kept. */
    public static List<String> split(String text, char escape) {
        List<String> words = new ArrayList<>();
        for (int at = skipSpace(text, 0); at < text.length(); ) {
            int end = end(text, at, escape);
            words.add(text.substring(at, end));
            at = skipSpace(text, end);
        }
        return words;
    }

    /** The index after the word that starts at an index. */
    static int end(String text, int start, char escape) {
        char quote = 0;
        for (int at = start; at < text.length(); at++) {
            char c = text.charAt(at);
            if (c == escape && quote != '\'') {
                at++;
            } else if (quote != 0) {
                quote = c == quote ? 0 : quote;
            } else if (c == '"' || c == '\'') {
                quote = c;
            } else if (isSpace(c)) {
                return at;
            }
        }
        return text.length();
    }

    static int skipSpace(String text, int start) {
        int at = start;
        while (at < text.length() && isSpace(text.charAt(at))) {
            at++;
        }
        return at;
    }

    private static boolean isSpace(char c) {
        return c == ' ' || c >= '\t' && c <= '\r';
    }
}
