package io.queztl.linux;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.StringTokenizer;

/** A process with its threads and children, as {@code /proc} shows them (proc(5)). */
public final class ProcessTree {
    /** Linux reports CPU time in hundredths of a second, whatever its internal tick rate. */
    private static final long TICK_NANOS = 10_000_000;

    /** Indexes of utime and cstime, counted from the field after the name. */
    private static final int FIRST_TIME = 11, LAST_TIME = 14;

    private ProcessTree() {}

    /** Returns the IDs of a process's threads; none if it has ended. */
    public static List<Long> threads(long process) {
        String[] names = new File("/proc/" + process + "/task").list();
        return names == null ? List.of() : Arrays.stream(names).map(Long::valueOf).toList();
    }

    /** Returns the IDs of a process's children; none if the kernel does not list them. */
    public static List<Long> children(long process) {
        List<Long> all = new ArrayList<>();
        for (long thread : threads(process)) {
            try {
                String list =
                        Files.readString(
                                Path.of("/proc/" + process + "/task/" + thread + "/children"));
                for (StringTokenizer words = new StringTokenizer(list); words.hasMoreTokens(); ) {
                    all.add(Long.valueOf(words.nextToken()));
                }
            } catch (IOException e) {
                // The thread has ended.
            }
        }
        return all;
    }

    /**
     * Returns the CPU time of a process and of its children, living or reaped, in nanoseconds.
     *
     * @throws IOException if the process has ended
     */
    public static long cpuNanos(long process) throws IOException {
        // The parent is read first, so that a child that ends meanwhile is not counted twice.
        long nanos = withReapedChildren(process);
        for (long child : children(process)) {
            try {
                nanos += withReapedChildren(child);
            } catch (IOException e) {
                // It counts as the parent's from now on.
            }
        }
        return nanos;
    }

    /**
     * Returns the CPU time of a process and of the children that it has reaped, in nanoseconds.
     *
     * @throws IOException if the process has ended
     */
    public static long withReapedChildren(long process) throws IOException {
        String stat =
                Files.readString(
                        Path.of("/proc/" + process + "/stat"), StandardCharsets.ISO_8859_1);
        // The name may contain any character.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        long ticks = 0;
        for (int field = FIRST_TIME; field <= LAST_TIME; field++) {
            ticks += Long.parseLong(fields[field]);
        }
        return ticks * TICK_NANOS;
    }
}
