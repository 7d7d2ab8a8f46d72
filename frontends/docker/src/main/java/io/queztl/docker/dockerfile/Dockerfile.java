package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the text of a Dockerfile into instructions. */
public final class Dockerfile {
    /** The largest Dockerfile, and the largest {@code .dockerignore}. */
    public static final int MAX_BYTES = 1 << 20;

    private static final int MAX_INSTRUCTIONS = 5000;
    private static final int MAX_STAGES = 256;

    private static final Set<String> WITH_FLAGS =
            Set.of("FROM", "RUN", "COPY", "ADD", "HEALTHCHECK");
    private static final Set<String> WITHOUT_FLAGS =
            Set.of(
                    "ARG",
                    "CMD",
                    "ENTRYPOINT",
                    "ENV",
                    "EXPOSE",
                    "LABEL",
                    "MAINTAINER",
                    "ONBUILD",
                    "SHELL",
                    "STOPSIGNAL",
                    "USER",
                    "VOLUME",
                    "WORKDIR");
    private static final Set<String> WITH_DOCUMENTS = Set.of("RUN", "COPY", "ADD");
    private static final Set<String> REPEATED_FLAGS = Set.of("mount", "exclude");
    private static final Set<String> NO_TRIGGERS = Set.of("ONBUILD", "FROM", "MAINTAINER");

    private static final Pattern DIRECTIVE =
            Pattern.compile("#\\s*+(syntax|escape|check)\\s*+=\\s*+(.+)", Pattern.CASE_INSENSITIVE);
    private static final Pattern MARKER = Pattern.compile("\\d*+<<-?+ ?+([^<]++)");

    private final List<String> lines;

    /** The last line with each text, to know at once whether a delimiter follows. */
    private final Map<String, Integer> lastLine = new HashMap<>();

    private int next;
    private char escape = '\\';

    private Dockerfile(String text) {
        lines = (text.startsWith("\ufeff") ? text.substring(1) : text).lines().toList();
    }

    /**
     * Parses a whole file.
     *
     * @throws DockerfileException if it is malformed or too large
     */
    public static List<Instruction> read(String text) {
        if (text.length() > MAX_BYTES) {
            throw tooLarge("the Dockerfile");
        }
        if (text.indexOf('\0') >= 0) {
            throw new DockerfileException(
                    "the Dockerfile contains a NUL character; save it as UTF-8 text");
        }
        return new Dockerfile(text).instructions();
    }

    /** The refusal of a file above {@link #MAX_BYTES}. */
    public static DockerfileException tooLarge(String file) {
        return new DockerfileException(
                "%s is larger than the limit of %d MiB".formatted(file, MAX_BYTES >> 20));
    }

    private List<Instruction> instructions() {
        directives();
        List<Instruction> all = new ArrayList<>();
        int stages = 0;
        while (skipComments()) {
            int line = next + 1;
            String whole = joinedLine();
            if (whole.isEmpty()) {
                continue;
            }
            Instruction each = instruction(whole, line);
            all.add(each);
            stages += each.name().equals("FROM") ? 1 : 0;
            if (all.size() > MAX_INSTRUCTIONS || stages > MAX_STAGES) {
                throw error(
                        line,
                        "the limits are %d instructions and %d stages"
                                .formatted(MAX_INSTRUCTIONS, MAX_STAGES));
            }
        }
        return all;
    }

    /** Directives count only before the first other line, even an empty one. */
    private void directives() {
        for (; next < lines.size(); next++) {
            Matcher directive = DIRECTIVE.matcher(lines.get(next).strip());
            if (!directive.matches()) {
                return;
            }
            if (directive.group(1).equalsIgnoreCase("escape")) {
                String value = directive.group(2);
                if (!value.equals("\\") && !value.equals("`")) {
                    throw error(next + 1, "the escape character must be \\ or `");
                }
                escape = value.charAt(0);
            }
        }
    }

    /** Skips comments and empty lines; false at the end of the file. */
    private boolean skipComments() {
        for (; next < lines.size(); next++) {
            String line = lines.get(next).strip();
            if (!line.isEmpty() && !line.startsWith("#")) {
                return true;
            }
        }
        return false;
    }

    private String joinedLine() {
        StringBuilder joined = new StringBuilder();
        do {
            String line = lines.get(next++);
            int end = line.stripTrailing().length();
            int escapes = 0;
            while (escapes < end && line.charAt(end - 1 - escapes) == escape) {
                escapes++;
            }
            if (escapes % 2 == 0) {
                joined.append(line);
                break;
            }
            joined.append(line, 0, end - 1);
        } while (skipComments());
        return joined.toString().strip();
    }

    private Instruction instruction(String whole, int line) {
        String[] parts = whole.split("\\s+", 2);
        String name = parts[0].toUpperCase(Locale.ROOT);
        if (!WITH_FLAGS.contains(name) && !WITHOUT_FLAGS.contains(name)) {
            throw error(line, "unknown instruction: " + DockerfileException.shown(parts[0]));
        }
        String text = parts.length > 1 ? parts[1] : "";
        Map<String, String> flags = new LinkedHashMap<>();
        if (WITH_FLAGS.contains(name)) {
            text = text.substring(flags(text, flags));
        }
        if (text.isEmpty()) {
            throw error(line, name + " requires at least one argument");
        }
        List<HereDocument> documents = List.of();
        if (name.equals("ONBUILD")) {
            String trigger = text.split("\\s", 2)[0].toUpperCase(Locale.ROOT);
            if (NO_TRIGGERS.contains(trigger)) {
                throw error(line, trigger + " isn't allowed as an ONBUILD trigger");
            }
            documents = instruction(text, line).documents();
        } else if (WITH_DOCUMENTS.contains(name) && Instruction.array(text) == null) {
            documents = documents(text, line);
        }
        return new Instruction(name, flags, text, documents, line, escape);
    }

    /** Collects the leading flags, and returns where the rest starts. */
    private int flags(String text, Map<String, String> flags) {
        Map<String, List<String>> values = new LinkedHashMap<>();
        int at = 0;
        while (text.startsWith("--", at)) {
            int end = Words.end(text, at, escape);
            String[] flag = text.substring(at + 2, end).split("=", 2);
            at = Words.skipSpace(text, end);
            if (flag[0].isEmpty()) {
                break;
            }
            values.computeIfAbsent(flag[0], _ -> new ArrayList<>())
                    .add(flag.length > 1 ? flag[1] : "true");
        }
        values.forEach((name, all) ->
                flags.put(
                        name,
                        REPEATED_FLAGS.contains(name) ? String.join("\n", all) : all.getLast()));
        return at;
    }

    /** A marker is a whole unquoted word, so a shift or a quoted {@code <<} is none. */
    private List<HereDocument> documents(String text, int line) {
        List<HereDocument> documents = new ArrayList<>();
        List<String> words = text.contains("<<") ? Words.split(text, '\\') : List.of();
        for (int i = 0; i < words.size(); i++) {
            boolean spaced = words.get(i).matches("\\d*+<<") && i + 1 < words.size();
            String word = spaced ? words.get(i) + " " + words.get(i + 1) : words.get(i);
            Matcher marker = MARKER.matcher(word);
            if (!marker.matches()) {
                continue;
            }
            String name = marker.group(1).replaceAll("[\"'\\\\]", "");
            // Without a delimiter further down, '1 << 3' is a shift.
            if (!spaced || follows(name)) {
                documents.add(document(word, name, line));
            }
        }
        return documents;
    }

    private boolean follows(String delimiter) {
        if (lastLine.isEmpty()) {
            for (int i = 0; i < lines.size(); i++) {
                lastLine.put(lines.get(i), i);
            }
        }
        return lastLine.getOrDefault(delimiter, -1) >= next;
    }

    private HereDocument document(String marker, String name, int start) {
        StringBuilder body = new StringBuilder();
        boolean tabs = HereDocument.stripsTabs(marker);
        while (next < lines.size()) {
            String line = lines.get(next++);
            if (name.equals(tabs ? HereDocument.withoutTabs(line) : line)) {
                return new HereDocument(marker, name, body.toString());
            }
            body.append(line).append('\n');
        }
        throw error(
                start,
                "unterminated heredoc: no line is '%s'".formatted(DockerfileException.shown(name)));
    }

    private static DockerfileException error(int line, String problem) {
        return new DockerfileException(
                "dockerfile parse error on line %d: %s".formatted(line, problem));
    }
}
