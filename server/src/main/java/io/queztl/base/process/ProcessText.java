package io.queztl.base.process;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Arguments and environment of this process as its caller gave them. The JVM decodes both by the
 * locale and replaces what it cannot read; Linux still has the bytes (proc(5)).
 */
public final class ProcessText {
    private static final char REPLACED = '\ufffd';

    /** What the script {@code queztl} says of a variable that it had to change for the JVM. */
    private static final String CHANGED = "queztl.was.";

    private ProcessText() {}

    /** The arguments, as {@link ByteText}. */
    public static String[] arguments(String[] decoded) {
        if (String.join("", decoded).indexOf(REPLACED) < 0) {
            return decoded;
        }
        List<String> all = read("/proc/self/cmdline");
        int ours = all.size() - decoded.length;
        return ours < 0 ? decoded : all.subList(ours, all.size()).toArray(String[]::new);
    }

    /** Java, its options and all arguments, as {@link ByteText}; empty without Linux. */
    public static List<String> commandLine() {
        return read("/proc/self/cmdline");
    }

    /** Stopgap until every caller passes a Home. */
    public static Map<String, String> environment() {
        return environment(Home.current());
    }

    /**
     * The environment of this process, as {@link ByteText}.
     *
     * @param home supplies the variables where {@code /proc} is not mounted
     */
    public static Map<String, String> environment(Home home) {
        Map<String, String> all = new TreeMap<>(home.environment());
        for (String each : read("/proc/self/environ")) {
            int equals = each.indexOf('=');
            if (equals > 0) {
                all.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
        for (String name : List.of("LC_ALL", "LC_CTYPE")) {
            String before = System.getProperty(CHANGED + name);
            if (before != null && before.isEmpty()) {
                all.remove(name);
            } else if (before != null) {
                all.put(name, before);
            }
        }
        return all;
    }

    private static List<String> read(String file) {
        try {
            // One character per byte, until the words are apart.
            String text =
                    new String(Files.readAllBytes(Path.of(file)), StandardCharsets.ISO_8859_1);
            List<String> words = new ArrayList<>();
            int start = 0;
            for (int end; (end = text.indexOf('\0', start)) >= 0; start = end + 1) {
                words.add(
                        ByteText.of(
                                text.substring(start, end).getBytes(StandardCharsets.ISO_8859_1)));
            }
            return words;
        } catch (IOException e) {
            return List.of(); // no Linux
        }
    }
}
