package io.queztl.guests.kernel;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Measures what each option adds to a kernel, from the object files that the makefiles list for it.
 * Changes that an option makes inside other files are not counted.
 */
final class OptionSizes {
    /** Lines such as {@code obj-$(CONFIG_EXT4_FS) += ext4.o} and {@code ext4-y := inode.o}. */
    private static final Pattern LIST =
            Pattern.compile(
                    "^\\s*([\\w.-]+)-(?:\\$\\((CONFIG_\\w+)\\)|y|objs)\\s*[:+]?=\\s*([^#]*)");

    private static final Set<String> WHOLE_FOLDERS = Set.of("obj", "lib");

    /** As many files as fit on a command line. */
    private static final int FILES = 500;

    private final Home home;
    private final Path source;
    private final Path objects;
    private final Map<String, Folder> folders = new HashMap<>();
    private final Map<String, Long> bytes = new TreeMap<>();

    /**
     * A folder's parsed makefile.
     *
     * @param options the option of each file and subfolder, by name; the others inherit the
     *     folder's
     * @param composed object files that are linked from others
     */
    private record Folder(String option, Map<String, String> options, Set<String> composed) {}

    private OptionSizes(KernelSource source, Home home) {
        this.home = home;
        this.source = source.top();
        objects = source.objects();
    }

    /** Returns a table, largest first. */
    static String report(KernelSource source, Home home) throws IOException {
        OptionSizes sizes = new OptionSizes(source, home);
        sizes.measure();
        StringBuilder text =
                new StringBuilder(
                        "Bytes of code and data in the files that each option adds; a folder's"
                                + " line counts the files that are always built.\n");
        sizes.bytes.entrySet().stream()
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
                .forEach(each ->
                        text.append(
                                String.format(
                                        Locale.ROOT,
                                        "%,12d  %s%n",
                                        each.getValue(),
                                        each.getKey())));
        return text.toString();
    }

    private void measure() throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.walk(objects)) {
            files = all.filter(this::isLinked).sorted().toList();
        }
        for (int i = 0; i < files.size(); i += FILES) {
            measure(files.subList(i, Math.min(files.size(), i + FILES)));
        }
    }

    private boolean isLinked(Path file) {
        String path = objects.relativize(file).toString();
        return path.endsWith(".o")
                && path.indexOf('/') > 0
                && (Files.exists(file.resolveSibling("built-in.a"))
                        || Files.exists(file.resolveSibling("lib.a")))
                && !folder(parent(path)).composed.contains(name(path));
    }

    private static String parent(String path) {
        return path.substring(0, Math.max(0, path.lastIndexOf('/')));
    }

    private static String name(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Runs size(1), which comes with the linker. */
    private void measure(List<Path> files) throws IOException {
        List<String> line = new ArrayList<>(List.of("size"));
        files.forEach(file -> line.add(file.toString()));
        Process process = BuildTools.process(line, home).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        for (String each : output.lines().toList()) {
            String[] columns = each.strip().split("\\s+", 6);
            if (columns.length == 6 && columns[3].matches("\\d+")) {
                String file = objects.relativize(Path.of(columns[5])).toString();
                Folder folder = folder(parent(file));
                bytes.merge(
                        folder.options.getOrDefault(name(file), folder.option),
                        Long.parseLong(columns[3]),
                        Long::sum);
            }
        }
    }

    /** Returns the parsed makefile of a source folder. */
    private Folder folder(String path) {
        Folder known = folders.get(path);
        if (known != null) {
            return known;
        }
        String option = path + "/";
        if (path.indexOf('/') > 0) {
            Folder above = folder(parent(path));
            option = above.options.getOrDefault(name(path) + "/", above.option);
        }
        Folder folder = read(path, option);
        folders.put(path, folder);
        return folder;
    }

    private Folder read(String path, String option) {
        Map<String, String> options = new HashMap<>();
        Map<String, List<String>> parts = new HashMap<>();
        for (String line : makefile(source.resolve(path))) {
            Matcher m = LIST.matcher(line);
            if (!m.find()) {
                continue;
            }
            for (String word : m.group(3).strip().split("\\s+")) {
                if (m.group(2) != null) {
                    options.putIfAbsent(word, m.group(2));
                }
                if (!WHOLE_FOLDERS.contains(m.group(1))) {
                    parts.computeIfAbsent(m.group(1) + ".o", each -> new ArrayList<>()).add(word);
                }
            }
        }
        // A part without its own option inherits that of the object it is linked into.
        parts.forEach((whole, names) -> {
            String owner = options.get(whole);
            if (owner != null) {
                names.forEach(name -> options.putIfAbsent(name, owner));
            }
        });
        return new Folder(option, options, new HashSet<>(parts.keySet()));
    }

    private static List<String> makefile(Path folder) {
        for (String name : new String[] {"Kbuild", "Makefile"}) {
            Path file = folder.resolve(name);
            if (Files.isRegularFile(file)) {
                try {
                    String text = Files.readString(file, StandardCharsets.ISO_8859_1);
                    return text.replaceAll("\\\\\\n", " ").lines().toList();
                } catch (IOException e) {
                    // Its files are counted with the folder.
                }
            }
        }
        return List.of();
    }
}
