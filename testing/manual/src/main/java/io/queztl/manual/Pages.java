package io.queztl.manual;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** What the generated pages of a folder should contain. A comment marks where that text begins. */
final class Pages {
    private static final String MARK = "<!-- ./dev docs generates the rest of this page from ";

    private final Path folder;
    private final Map<Path, String> texts = new TreeMap<>();

    Pages(Path folder) {
        this.folder = folder;
    }

    /** Adds a page whose written introduction, above the mark, stays. */
    void complete(String name, String source, Markdown body) throws IOException {
        String text = Files.readString(folder.resolve(name));
        int mark = text.indexOf(MARK);
        add(name, mark < 0 ? text : text.substring(0, mark), source, body);
    }

    void add(String name, String introduction, String source, Markdown body) {
        texts.put(
                folder.resolve(name),
                "%s\n\n%s%s. -->\n%s".formatted(introduction.strip(), MARK, source, body));
    }

    /** Returns the pages that differ, are missing, or are no longer generated. */
    List<Path> outdated() throws IOException {
        List<Path> outdated = new ArrayList<>();
        for (Path page : texts.keySet()) {
            if (!Files.exists(page) || !Files.readString(page).equals(texts.get(page))) {
                outdated.add(page);
            }
        }
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path page : files.filter(file -> file.toString().endsWith(".md")).toList()) {
                if (!texts.containsKey(page) && Files.readString(page).contains(MARK)) {
                    outdated.add(page);
                }
            }
        }
        return outdated;
    }

    void write() throws IOException {
        for (Path page : outdated()) {
            if (texts.get(page) instanceof String text) {
                Files.createDirectories(page.resolveSibling(""));
                Files.writeString(page, text);
            } else {
                Files.delete(page);
            }
        }
    }
}
