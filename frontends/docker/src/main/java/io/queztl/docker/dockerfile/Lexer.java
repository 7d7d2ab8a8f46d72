package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the words of every instruction: removes quotes and escapes, and substitutes variables
 * ("Environment replacement" in the Dockerfile reference). It reads a word once, from left to
 * right. A variable's value goes into the result and is never read as syntax.
 */
public final class Lexer {
    private static final int MAX_NESTING = 32;
    private static final int END = -1;

    /** Names of one character, which a shell would set and a build never does. */
    private static final String SPECIAL_NAMES = "@*#?-$!";

    private final char escape;
    private final Function<String, @Nullable String> variables;
    private final Budget budget;
    private final ValuePatterns patterns;

    private String text = "";
    private int at;
    private int nesting;

    /**
     * @param variables the value of each name; null if it is not set
     */
    public Lexer(char escape, Function<String, @Nullable String> variables, Budget budget) {
        this.escape = escape;
        this.variables = variables;
        this.budget = budget;
        patterns = new ValuePatterns(budget);
    }

    /** The value of a word. White space in it is kept. */
    public String word(String word) {
        start(word);
        return until(END, false);
    }

    /** The values of an instruction's words, in either of its forms. */
    public List<String> words(Instruction instruction) {
        List<String> values = new ArrayList<>();
        instruction.words().forEach(word -> values.add(word(word)));
        return values;
    }

    /** The value of a flag; empty if the instruction does not have it. */
    public String flag(Instruction instruction, String name) {
        return word(instruction.flags().getOrDefault(name, ""));
    }

    /** The pairs of {@code ENV} or {@code LABEL}: {@code NAME=VALUE ...}, or {@code NAME VALUE}. */
    public Map<String, String> pairs(Instruction instruction) {
        String whole = instruction.text();
        List<String> words = Words.split(whole, escape);
        Map<String, String> pairs = new LinkedHashMap<>();
        String first = words.getFirst();
        if (first.indexOf('=') < 0 && words.size() > 1) {
            pairs.put(word(first), word(whole.substring(Words.skipSpace(whole, first.length()))));
        } else {
            for (String word : words) {
                String[] pair = word.split("=", 2);
                if (pair.length < 2) {
                    throw new DockerfileException(
                            "'%s' has no value; write NAME=VALUE, and quote a value with spaces"
                                    .formatted(DockerfileException.shown(word)));
                }
                pairs.put(word(pair[0]), word(pair[1]));
            }
        }
        if (pairs.containsKey("")) {
            throw new DockerfileException("names can not be blank");
        }
        return pairs;
    }

    /** The content of a here-document, in which quotes are ordinary characters. */
    public String document(HereDocument document) {
        if (!document.expands()) {
            return document.content();
        }
        start(document.content());
        StringBuilder result = new StringBuilder();
        for (int c = take(); c != END; c = take()) {
            if (c == '$') {
                result.append(variable());
            } else if (c != '\\' || !accept('\n')) {
                result.append((char) (c == '\\' && (peek() == '$' || peek() == c) ? take() : c));
            }
        }
        return result.toString();
    }

    /** Counts text that an instruction generates by other means than variables. */
    void count(String generated) {
        budget.substituted(generated.length());
    }

    private void start(String source) {
        text = source;
        at = 0;
        nesting = 0;
    }

    private int peek() {
        return at < text.length() ? text.charAt(at) : END;
    }

    private int take() {
        return at < text.length() ? text.charAt(at++) : END;
    }

    private boolean accept(int c) {
        boolean found = peek() == c;
        at += found ? 1 : 0;
        return found;
    }

    /**
     * Evaluates up to a character, which it consumes.
     *
     * @param pattern whether the result is a {@link Glob}, in which escaped characters stay escaped
     */
    private String until(int stop, boolean pattern) {
        StringBuilder result = new StringBuilder();
        for (int c = take(); c != stop; c = take()) {
            switch (c) {
                case END -> throw malformed("missing '%c'".formatted(stop));
                case '$' -> result.append(variable());
                case '\'' -> singleQuoted(result);
                case '"' -> doubleQuoted(result);
                default -> {
                    if (c != escape) {
                        result.append((char) c);
                    } else if (peek() != END) {
                        result.append(pattern ? "\\" : "").append((char) take());
                    }
                }
            }
            Budget.checkValue(result);
        }
        return result.toString();
    }

    private void singleQuoted(StringBuilder result) {
        int close = text.indexOf('\'', at);
        if (close < 0) {
            throw malformed("missing closing single quote");
        }
        result.append(text, at, close);
        at = close + 1;
    }

    private void doubleQuoted(StringBuilder result) {
        for (int c = take(); c != '"'; c = take()) {
            if (c == END) {
                throw malformed("missing closing double quote");
            } else if (c == '$') {
                result.append(variable());
            } else {
                boolean escapes = c == escape && (peek() == '"' || peek() == '$' || peek() == c);
                result.append((char) (escapes ? take() : c));
            }
        }
    }

    /** What follows a dollar sign. */
    private String variable() {
        boolean braces = accept('{');
        String name = name();
        if (name.isEmpty()) {
            if (braces) {
                throw malformed("bad substitution");
            }
            return "$";
        }
        String value = variables.apply(name);
        budget.substituted(value == null ? 0 : value.length());
        if (!braces || accept('}')) {
            return value == null ? "" : value;
        }
        if (++nesting > MAX_NESTING) {
            throw malformed("variables are nested deeper than the limit of " + MAX_NESTING);
        }
        String result = modified(name, value);
        budget.substituted(result.length());
        nesting--;
        return result;
    }

    private String name() {
        int start = at;
        if (SPECIAL_NAMES.indexOf(peek()) >= 0) {
            at++;
        } else {
            boolean number = Character.isDigit(peek());
            while (Character.isDigit(peek())
                    || !number && (Character.isLetter(peek()) || peek() == '_')) {
                at++;
            }
        }
        return text.substring(start, at);
    }

    private String modified(String name, @Nullable String set) {
        boolean colon = accept(':');
        String value = set == null ? "" : set;
        boolean missing = colon ? value.isEmpty() : set == null;
        int modifier = take();
        if (modifier == '-' || modifier == '+' || modifier == '?') {
            String word = until('}', false);
            if (modifier == '?' && missing) {
                String reason = "is not allowed to be " + (set == null ? "unset" : "empty");
                throw new DockerfileException(name + ": " + (word.isEmpty() ? reason : word));
            }
            return modifier == '+' ? missing ? "" : word : missing ? word : value;
        }
        if (colon || modifier != '#' && modifier != '%' && modifier != '/') {
            throw malformed(modifier == END ? "missing '}'" : "unsupported modifier");
        }
        boolean twice = accept(modifier);
        String pattern = until(modifier == '/' ? '/' : '}', true);
        return switch (modifier) {
            case '#' -> patterns.withoutPrefix(value, pattern, twice);
            case '%' -> patterns.withoutSuffix(value, pattern, twice);
            default -> patterns.replaced(value, pattern, until('}', false), twice);
        };
    }

    private DockerfileException malformed(String problem) {
        return new DockerfileException(
                "%s in: %s".formatted(problem, DockerfileException.shown(text)));
    }
}
