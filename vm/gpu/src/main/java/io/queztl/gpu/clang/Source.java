package io.queztl.gpu.clang;

import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A program's text and the part of the guest's file system that it includes. The host's files play
 * no part: clang sees only these.
 *
 * @param folder the working folder of the guest's program
 * @param files contents by absolute path
 * @param absent paths at which the guest has no file
 */
public record Source(
        BuildOptions options,
        String folder,
        byte[] text,
        SortedMap<String, byte[]> files,
        SortedSet<String> absent) {
    /** The most paths that a build may ask the guest for. */
    public static final int MAX_PATHS = 8192;

    /** Where the guest's driver puts the headers of {@code clCompileProgram}. */
    private static final String HEADERS = "/.queztl-headers";

    private static final Pattern INCLUDE =
            Pattern.compile("include[ \\t(]{0,64}(?:\"([^\"\\n]{1,255})\"|<([^>\\n]{1,255})>)");

    /** Returns an absolute path without dots, for a name that is relative to a folder. */
    public static String resolve(String folder, String name) {
        Deque<String> parts = new ArrayDeque<>();
        for (String part : (name.startsWith("/") ? name : folder + "/" + name).split("/", -1)) {
            if (part.equals("..")) {
                parts.pollLast();
            } else if (!part.isEmpty() && !part.equals(".")) {
                parts.add(part);
            }
        }
        return "/" + String.join("/", parts);
    }

    /** The path that the program's own text has for clang. */
    String path() {
        return resolve(folder, ".queztl-program.cl");
    }

    /** Where headers are looked for, in order. */
    List<String> searchPath() {
        List<String> all = new ArrayList<>(List.of(HEADERS));
        options.folders().forEach(each -> all.add(resolve(folder, each)));
        all.add(resolve(folder, "."));
        return all;
    }

    /** The paths not asked for yet at which the headers may be whose names are written out. */
    SortedSet<String> literalIncludes() {
        SortedSet<String> needed = new TreeSet<>();
        scan(path(), text, needed);
        files.forEach((path, content) -> scan(path, content, needed));
        return needed;
    }

    private void scan(String path, byte[] content, SortedSet<String> needed) {
        List<String> folders = searchPath();
        folders.add(resolve(path, ".."));
        Set<String> seen = new HashSet<>();
        Matcher include = INCLUDE.matcher(new String(content, StandardCharsets.UTF_8));
        while (seen.size() < MAX_PATHS && include.find()) {
            String name = include.group(include.group(1) != null ? 1 : 2);
            if (seen.add(name)) {
                addUnknown(folders, name, needed);
            }
        }
    }

    /** The paths not asked for yet at which headers may be, whichever file includes them. */
    SortedSet<String> candidates(List<String> names) {
        Set<String> folders = new HashSet<>(searchPath());
        files.keySet().forEach(path -> folders.add(resolve(path, "..")));
        SortedSet<String> needed = new TreeSet<>();
        names.stream().limit(MAX_PATHS).forEach(name -> addUnknown(folders, name, needed));
        needed.remove(path());
        return needed;
    }

    private void addUnknown(Collection<String> folders, String name, SortedSet<String> needed) {
        for (String each : folders) {
            String path = resolve(each, name);
            if (needed.size() + files.size() + absent.size() < MAX_PATHS
                    && !files.containsKey(path)
                    && !absent.contains(path)) {
                needed.add(path);
            }
        }
    }
}
