package io.queztl.limits;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The processes that this JVM's tests have started. Daemons and detached VMs are no descendants of
 * it, but they inherit a variable to which the build gives a value for each JVM.
 */
final class TestProcesses {
    private static final String MARK = "TEST_JVM_ID";

    /** The index of a process's start time among the fields after its name (proc_pid_stat(5)). */
    private static final int START_TIME = 19;

    private TestProcesses() {}

    /** The time since the host's boot in hundredths of a second, as start times are given. */
    static long now() {
        String seconds = read(Path.of("/proc/uptime")).replaceFirst("(?s) .*", "");
        return seconds.isEmpty() ? 0 : Long.parseLong(seconds.replace(".", ""));
    }

    /** Those that have started at this time or later. */
    static List<ProcessHandle> startedSince(long ticks) {
        ProcessHandle self = ProcessHandle.current();
        Stream<ProcessHandle> marked = ProcessHandle.allProcesses().filter(TestProcesses::isMarked);
        return Stream.concat(Stream.of(self), marked)
                .flatMap(each -> Stream.concat(Stream.of(each), each.descendants()))
                .distinct()
                // Surefire starts this JVM through a shell, which has the variable too.
                .filter(each -> startTime(each) > startTime(self) && startTime(each) >= ticks)
                .toList();
    }

    /**
     * Those younger than this JVM whose arguments or environment name a folder. The helpers of a
     * confined runner inherit no variable, and are found only in this way.
     */
    static List<ProcessHandle> naming(Path folder) {
        Pattern name = Pattern.compile(Pattern.quote(folder.toString()) + "\\b");
        long own = startTime(ProcessHandle.current());
        return ProcessHandle.allProcesses()
                .filter(each -> startTime(each) > own)
                .filter(each ->
                        name.matcher(commandLine(each) + " " + read(file(each, "environ"))).find())
                .toList();
    }

    static boolean isMarked(ProcessHandle process) {
        return System.getenv(MARK) instanceof String id
                && ("\0" + read(file(process, "environ"))).contains("\0" + MARK + "=" + id + "\0");
    }

    static String commandLine(ProcessHandle process) {
        return read(file(process, "cmdline")).replace('\0', ' ').strip();
    }

    private static long startTime(ProcessHandle process) {
        String stat = read(file(process, "stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ", -1);
        return fields.length > START_TIME ? Long.parseLong(fields[START_TIME]) : -1;
    }

    static Path file(ProcessHandle process, String name) {
        return Path.of("/proc", Long.toString(process.pid()), name);
    }

    /** A file of /proc; empty if its process has ended or is another user's. */
    static String read(Path file) {
        try {
            return Files.readString(file, ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }
}
