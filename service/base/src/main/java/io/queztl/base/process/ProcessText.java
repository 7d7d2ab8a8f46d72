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
 * The arguments and environment of this process, byte for byte. The JVM decodes both with the
 * locale's charset and replaces invalid bytes; Linux still has the originals (proc(5)).
 */
public final class ProcessText {
    private static final char REPLACED = '\ufffd';

    /**
     * Prefix of the properties in which the launcher passes the original value of a variable that
     * it changed for the JVM.
     */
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

    /** The whole command line, JVM options included, as {@link ByteText}; empty except on Linux. */
    public static List<String> commandLine() {
        return read("/proc/self/cmdline");
    }

    /** Another process's command line; empty if it has ended. */
    public static List<String> commandLine(ProcessHandle process) {
        return read("/proc/" + process.pid() + "/cmdline");
    }

    /** The environment with which a process started; empty if it has ended or is another user's. */
    public static Map<String, String> environment(ProcessHandle process) {
        return variables("/proc/" + process.pid() + "/environ");
    }

    private static Map<String, String> variables(String file) {
        Map<String, String> all = new TreeMap<>();
        for (String each : read(file)) {
            int equals = each.indexOf('=');
            if (equals > 0) {
                all.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
        return all;
    }

    /**
     * The environment of this process, as {@link ByteText}.
     *
     * @param home supplies the variables where {@code /proc} is not mounted
     */
    public static Map<String, String> environment(Home home) {
        Map<String, String> all = new TreeMap<>(home.environment());
        all.putAll(variables("/proc/self/environ"));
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
            // One character per byte until the entries are split.
            String text =
                    new String(Files.readAllBytes(Path.of(file)), StandardCharsets.ISO_8859_1);
            List<String> entries = new ArrayList<>();
            int start = 0;
            for (int end; (end = text.indexOf('\0', start)) >= 0; start = end + 1) {
                entries.add(
                        ByteText.of(
                                text.substring(start, end).getBytes(StandardCharsets.ISO_8859_1)));
            }
            return entries;
        } catch (IOException e) {
            return List.of(); // not Linux, or no such process
        }
    }
}
