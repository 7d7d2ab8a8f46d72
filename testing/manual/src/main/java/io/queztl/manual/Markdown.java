package io.queztl.manual;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Builds Markdown that both GitHub and MkDocs render. Empty blocks are left out. */
final class Markdown {
    private final StringBuilder text = new StringBuilder();

    /** Escapes text that is not Markdown. */
    static String plain(String text) {
        return text.replaceAll("[\\\\*]|(?<!\\w)_|](?=[(\\[])", "\\\\$0").replace("<", "&lt;");
    }

    static String code(Object text) {
        return "`" + text + "`";
    }

    static String codes(Collection<?> texts) {
        return texts.stream().map(Markdown::code).collect(Collectors.joining(", "));
    }

    /** Returns a link to a heading of the same page, which has only words and spaces. */
    static String linkTo(String heading) {
        return "[%s](#%s)".formatted(heading, heading.toLowerCase(Locale.ROOT).replace(' ', '-'));
    }

    void heading(int level, String title) {
        paragraph("#".repeat(level) + " " + title);
    }

    void paragraph(String block) {
        if (!block.isBlank()) {
            text.append('\n').append(block.strip()).append('\n');
        }
    }

    void fence(String language, String lines) {
        paragraph("```%s\n%s\n```".formatted(language, lines.strip()));
    }

    void list(List<String> items) {
        paragraph(items.stream().map(item -> "- " + item).collect(Collectors.joining("\n")));
    }

    void table(List<String> heads, List<List<String>> rows) {
        if (!rows.isEmpty()) {
            text.append('\n');
            row(heads);
            row(Collections.nCopies(heads.size(), "---"));
            rows.forEach(this::row);
        }
    }

    private void row(List<String> cells) {
        for (String cell : cells) {
            text.append(cell.isEmpty() ? "| " : "| " + cell.replace("|", "\\|") + " ");
        }
        text.append("|\n");
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
