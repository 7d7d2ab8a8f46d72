package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;

/**
 * A wildcard pattern: {@code *}, {@code ?}, a backslash that quotes, and in file names classes such
 * as {@code [a-z]} and {@code [^0-9]}. Matching tracks all positions in the pattern at once and
 * never backtracks, so its time is at most the text's length times the pattern's.
 */
public final class Glob {
    private record Element(boolean repeats, IntPredicate accepts) {}

    private final List<Element> elements;

    private Glob(List<Element> elements) {
        this.elements = elements;
    }

    /** A pattern for one name of a path. */
    public static Glob ofName(String pattern) {
        return parse(pattern, true);
    }

    /** A pattern of a variable's modifier, where brackets are ordinary characters. */
    static Glob ofValue(String pattern) {
        return parse(pattern, false);
    }

    /** Whether a name is a pattern rather than plain text. */
    public static boolean isPattern(String name) {
        return name.chars().anyMatch(c -> c == '*' || c == '?' || c == '[');
    }

    private static Glob parse(String pattern, boolean classes) {
        int[] text = pattern.codePoints().toArray();
        List<Element> elements = new ArrayList<>();
        for (int at = 0; at < text.length; at++) {
            int close = classes && text[at] == '[' ? closingBracket(text, at) : -1;
            if (close > 0) {
                elements.add(new Element(false, members(Arrays.copyOfRange(text, at + 1, close))));
                at = close;
            } else if (text[at] == '?') {
                elements.add(new Element(false, _ -> true));
            } else if (text[at] != '*') {
                int literal = text[at] == '\\' && at + 1 < text.length ? text[++at] : text[at];
                elements.add(new Element(false, c -> c == literal));
            } else if (elements.isEmpty() || !elements.getLast().repeats) {
                elements.add(new Element(true, _ -> true));
            }
        }
        return new Glob(elements);
    }

    private static int closingBracket(int[] text, int open) {
        for (int at = open + 1; at < text.length; at++) {
            if (text[at] == '\\') {
                at++;
            } else if (text[at] == ']' && at > open + 1) {
                return at;
            }
        }
        return -1;
    }

    private static IntPredicate members(int[] text) {
        boolean negated = text[0] == '^';
        BitSet members = new BitSet();
        for (int at = negated ? 1 : 0; at < text.length; at++) {
            int low = text[at] == '\\' ? text[++at] : text[at];
            int high = low;
            if (at + 2 < text.length && text[at + 1] == '-') {
                at += 2;
                high = text[at] == '\\' ? text[++at] : text[at];
            }
            members.set(low, Math.max(low, high + 1));
        }
        return c -> members.get(c) != negated;
    }

    /** The pattern that matches the same texts read backwards. */
    Glob reversed() {
        return new Glob(elements.reversed());
    }

    /** Whether it matches all of a text. */
    public boolean matches(String text) {
        int[] characters = text.codePoints().toArray();
        return end(characters, 0, true, _ -> {}) == characters.length;
    }

    /**
     * Where the shortest or the longest match that begins at an index ends; -1 without a match.
     *
     * @param work receives the number of steps as they are taken
     */
    int end(int[] text, int start, boolean longest, IntConsumer work) {
        BitSet now = new BitSet();
        BitSet then = new BitSet();
        enter(now, 0);
        int end = -1;
        for (int at = start; !now.isEmpty(); at++) {
            work.accept(now.cardinality() + now.length() / Long.SIZE);
            end = now.get(elements.size()) ? at : end;
            if (at == text.length || end >= 0 && !longest) {
                break;
            }
            then.clear();
            for (int i = now.nextSetBit(0);
                    i >= 0 && i < elements.size();
                    i = now.nextSetBit(i + 1)) {
                Element element = elements.get(i);
                if (element.accepts.test(text[at])) {
                    enter(then, element.repeats ? i : i + 1);
                }
            }
            BitSet spare = now;
            now = then;
            then = spare;
        }
        return end;
    }

    private void enter(BitSet positions, int position) {
        positions.set(position);
        if (position < elements.size() && elements.get(position).repeats) {
            positions.set(position + 1);
        }
    }
}
