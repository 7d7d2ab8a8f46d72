package io.queztl.docker.build;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Replaces the lines of secrets in a stream of output, however that is cut into pieces. */
final class SecretMask {
    private static final String MASK = "****";

    /** Shorter lines, such as a brace, occur in any output. */
    private static final int LEAST_BYTES = 4;

    /** The lines by their first byte, the longest first. Texts have one character per byte. */
    private final Map<Character, List<String>> lines;

    /** The end of the output so far, if a secret may begin with it. */
    private String held = "";

    SecretMask(Collection<byte[]> secrets) {
        lines =
                secrets.stream()
                        .flatMap(secret -> text(secret).lines())
                        .map(String::strip)
                        .filter(line -> line.length() >= LEAST_BYTES)
                        .distinct()
                        .sorted(Comparator.comparing(String::length).reversed())
                        .collect(Collectors.groupingBy(line -> line.charAt(0)));
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    /** The output that can be shown after one more piece. */
    byte[] next(byte[] piece) {
        return lines.isEmpty() ? piece : masked(held + text(piece), false);
    }

    /** The rest, once the stream has ended. */
    byte[] end() {
        return masked(held, true);
    }

    private byte[] masked(String text, boolean last) {
        StringBuilder shown = new StringBuilder();
        int at = 0;
        while (at < text.length()) {
            int length = match(text, at, last);
            if (at + length > text.length()) {
                break;
            }
            shown.append(length > 0 ? MASK : text.substring(at, at + 1));
            at += Math.max(length, 1);
        }
        held = text.substring(at);
        return shown.toString().getBytes(StandardCharsets.ISO_8859_1);
    }

    /** The length of a line that begins at an index, perhaps to end in a later piece; else 0. */
    private int match(String text, int at, boolean last) {
        for (String line : lines.getOrDefault(text.charAt(at), List.of())) {
            int compared = last ? line.length() : Math.min(line.length(), text.length() - at);
            if (text.regionMatches(at, line, 0, compared)) {
                return line.length();
            }
        }
        return 0;
    }
}
