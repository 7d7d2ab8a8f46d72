package io.queztl.guests.stock;

import io.queztl.guests.mirror.Stanza;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Records which packages some files are from, so that they can be passed on: for each package a
 * {@code NAME.control} with its source packages, and Debian's {@code NAME.copyright}.
 */
public final class Provenance {
    /** The name of a folder of these records, or its beginning. */
    public static final String FOLDER = "licenses";

    private static final String CONTROL = ".control";

    private final Path folder;

    /** Records in a folder, which it creates. */
    public Provenance(Path folder) throws IOException {
        this.folder = Files.createDirectories(folder);
    }

    /** Records the versions of a package and of its sources. */
    public void add(PackageSource source, String name) throws IOException {
        Files.writeString(
                folder.resolve(name + CONTROL),
                source.describe(name).text(List.of("Package", "Version", "Source", "Built-Using")));
    }

    /** Returns a visitor that saves copyright files, and passes all others on. */
    DebArchive.Visitor savingCopyright(DebArchive.Visitor next) {
        return (name, content) -> {
            if (!name.matches("usr/share/doc/[a-z0-9][a-z0-9.+-]*/copyright")) {
                return next.file(name, content);
            }
            Path file = folder.resolve(name.split("/", -1)[3] + ".copyright");
            Files.copy(content, file, StandardCopyOption.REPLACE_EXISTING);
            return true;
        };
    }

    /**
     * Returns a line for each package that is recorded below a folder: its name and version, and
     * those of its source packages in the form that {@code apt-get source} takes.
     */
    public static List<String> lines(Path top) throws IOException {
        List<Path> records;
        try (Stream<Path> files = Files.walk(top, 3)) {
            records = files.filter(file -> file.toString().endsWith(CONTROL)).sorted().toList();
        }
        List<String> lines = new ArrayList<>();
        for (Path file : records) {
            for (Stanza entry : Stanza.all(Files.readString(file))) {
                lines.add(
                        "%s %s: %s"
                                .formatted(
                                        entry.get("Package"),
                                        entry.get("Version"),
                                        sources(entry)));
            }
        }
        return lines;
    }

    /** The source's name and version default to the package's (Debian Policy, 5.6.1 and 7.8). */
    private static String sources(Stanza entry) {
        String source = entry.get("Source").isEmpty() ? entry.get("Package") : entry.get("Source");
        if (!source.contains("(")) {
            source += " (" + entry.get("Version") + ")";
        }
        return (source + " " + entry.get("Built-Using").replace(",", ""))
                .replaceAll(" \\((?:= )?([^)]*)\\)", "=$1")
                .strip();
    }
}
