package io.queztl.manual;

import io.queztl.guests.distro.Distro;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The list of environment variables, and its comparison with the sources. It is a text file because
 * Java, C and shell scripts all read variables.
 */
final class Variables {
    static final String LIST = "testing/manual/variables.txt";

    private static final String UNPUBLISHED = "Not for users";
    private static final String PREFIX = "QUEZTL_";
    private static final Pattern OWN = Pattern.compile(PREFIX + "[A-Z][A-Z0-9_]*");

    /** A call that reads a variable, whose name is a literal or a constant. */
    private static final Pattern READ =
            Pattern.compile(
                    "(?:getenv|variable|environment(?:\\(\\))?\\s*\\.(?:get|getOrDefault|containsKey))"
                            + "\\(\\s*(\"?)([A-Z][A-Z0-9_]*)\\b");

    private record Entry(List<String> names, String effect) {
        String item() {
            return Markdown.codes(names) + "<br>" + effect;
        }
    }

    private final Path checkout;
    private final Map<String, List<Entry>> sections = new LinkedHashMap<>();

    Variables(Path checkout) throws IOException {
        this.checkout = checkout;
        List<Entry> section = new ArrayList<>();
        for (String line : Files.readAllLines(checkout.resolve(LIST))) {
            String[] row = line.split(" \\| ", 2);
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            if (row.length == 1) {
                section = new ArrayList<>();
                sections.put(line, section);
            } else {
                section.add(new Entry(List.of(row[0].strip().split(" ")), row[1]));
            }
        }
    }

    Markdown page() {
        Markdown page = new Markdown();
        sections.forEach((title, entries) -> {
            if (!title.equals(UNPUBLISHED)) {
                page.heading(2, title);
                page.list(entries.stream().map(Entry::item).toList());
            }
        });
        return page;
    }

    /** Reports each variable that the list lacks, and each of Queztl's own that nothing reads. */
    List<String> problems() throws IOException {
        Set<String> listed = new TreeSet<>();
        sections.values().stream().flatMap(List::stream).forEach(e -> listed.addAll(e.names()));
        Map<String, String> readers = readers();
        List<String> problems = new ArrayList<>();
        readers.forEach((name, reader) -> {
            if (!listed.contains(name)) {
                problems.add(
                        "%s uses the variable %s; add it to %s.".formatted(reader, name, LIST));
            }
        });
        for (String name : listed) {
            if (name.startsWith(PREFIX) && !readers.containsKey(name)) {
                problems.add(
                        "nothing uses the variable %s; remove it from %s.".formatted(name, LIST));
            }
        }
        return problems;
    }

    /** Returns for each variable a source that uses it. */
    private Map<String, String> readers() throws IOException {
        Map<String, String> readers = new TreeMap<>();
        Distro.ALL.forEach(each -> readers.put(each.publisher().mirrorVariable(), "Distro"));
        for (Path source : sources()) {
            for (String name : usedIn(Files.readString(source, StandardCharsets.ISO_8859_1))) {
                readers.put(name, source.toString());
            }
        }
        return readers;
    }

    private static Set<String> usedIn(String source) {
        Set<String> names = new TreeSet<>();
        OWN.matcher(source).results().forEach(found -> names.add(found.group()));
        Matcher read = READ.matcher(source);
        while (read.find()) {
            if (read.group(1).isEmpty()) {
                Pattern constant = Pattern.compile(" " + read.group(2) + " =\\s*\"(\\w+)\"");
                constant.matcher(source).results().forEach(found -> names.add(found.group(1)));
            } else {
                names.add(read.group(2));
            }
        }
        return names;
    }

    private List<Path> sources() throws IOException {
        List<Path> roots = new ArrayList<>();
        Stream.of("queztl", "mvnw", "scripts", "deploy").map(checkout::resolve).forEach(roots::add);
        for (String layer : List.of("vm", "service", "frontends")) {
            if (Files.exists(checkout.resolve(layer))) {
                try (Stream<Path> modules = Files.list(checkout.resolve(layer))) {
                    modules.forEach(module -> roots.add(module.resolve("src/main")));
                }
            }
        }
        List<Path> sources = new ArrayList<>();
        for (Path root : roots.stream().filter(Files::exists).toList()) {
            try (Stream<Path> files = Files.walk(root)) {
                files.filter(Files::isRegularFile).forEach(sources::add);
            }
        }
        return sources;
    }
}
