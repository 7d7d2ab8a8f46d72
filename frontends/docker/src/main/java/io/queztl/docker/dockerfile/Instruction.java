package io.queztl.docker.dockerfile;

import io.queztl.base.json.Json;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One instruction, before variables are substituted.
 *
 * @param name in capitals
 * @param flags such as {@code from} of {@code --from=0}; the values still have their quotes, and
 *     those of a flag that may be repeated are joined by line feeds
 * @param text everything after the flags, with continuation lines joined
 * @param documents the here-documents that follow it
 * @param line where it starts, counted from 1
 * @param escape the escape character of its file
 */
public record Instruction(
        String name,
        Map<String, String> flags,
        String text,
        List<HereDocument> documents,
        int line,
        char escape) {
    /** The strings of the JSON form; null if the instruction is in the other form. */
    public @Nullable List<String> array() {
        return array(text);
    }

    /** Parses the JSON form of a part of an instruction; null if it is in the other form. */
    public static @Nullable List<String> array(String text) {
        try {
            if (text.startsWith("[") && Json.parse(text) instanceof List<?> list) {
                return list.stream().map(String::valueOf).toList();
            }
        } catch (Json.SyntaxException e) {
            // Then it is a shell command that begins with a bracket.
        }
        return null;
    }

    /** The values of a flag that may be repeated, before substitution. */
    public List<String> values(String flag) {
        return flags.getOrDefault(flag, "").lines().toList();
    }

    /** The message for an error of this instruction. */
    public String failure(@Nullable String reason) {
        return "line %d: %s failed: %s".formatted(line, name, reason);
    }

    /** The words of either form, before substitution. */
    public List<String> words() {
        List<String> array = array();
        return array == null ? Words.split(text, escape) : array;
    }

    /** The text followed by its here-documents, as a shell reads them. */
    public String textWithDocuments() {
        StringBuilder all = new StringBuilder(text);
        for (HereDocument each : documents) {
            all.append('\n').append(each.body()).append(each.name());
        }
        return all.toString();
    }

    /** The whole instruction, with its here-documents. */
    public String source() {
        return nameAndFlags() + ' ' + textWithDocuments();
    }

    @Override
    public String toString() {
        return nameAndFlags() + ' ' + text;
    }

    private String nameAndFlags() {
        StringBuilder all = new StringBuilder(name);
        flags.forEach((flag, value) -> {
            String start = " --" + flag + "=";
            all.append(start).append(value.replace("\n", start));
        });
        return all.toString();
    }
}
