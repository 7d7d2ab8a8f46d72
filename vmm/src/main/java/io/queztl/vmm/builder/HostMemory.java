package io.queztl.vmm.builder;

import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How much memory this process may use: the host's, as {@code /proc/meminfo} says, or the limit of
 * a control group, such as a container's (Linux documentation, admin-guide/cgroup-v1/memory and
 * cgroup-v2). The smallest limit from the process's own group up counts.
 *
 * @param bytes {@link Long#MAX_VALUE} where that cannot be known
 * @param limited whether it is less than the host has
 */
record HostMemory(long bytes, boolean limited) {
    private static final Pattern TOTAL = Pattern.compile("(?m)^MemTotal: +([0-9]+) kB$");
    private static final Pattern GROUP = Pattern.compile("(?m)^[0-9]+:([^:]*):(/.*)$");

    /** What a VM needs beside its guest's memory: the JVM with translated code, measured. */
    private static final long OWN = 256L << 20;

    /** That of this process. */
    static HostMemory available() {
        return available(Path.of("/"));
    }

    /**
     * Reads the available memory from another file tree.
     *
     * @param root the folder that contains {@code proc} and {@code sys}
     */
    static HostMemory available(Path root) {
        Matcher total = TOTAL.matcher(read(root.resolve("proc/meminfo")));
        long host = total.find() ? Long.parseLong(total.group(1)) << 10 : Long.MAX_VALUE;
        long limit = Long.MAX_VALUE;
        Path groups = root.resolve("sys/fs/cgroup");
        Matcher group = GROUP.matcher(read(root.resolve("proc/self/cgroup")));
        while (group.find()) {
            String kinds = group.group(1);
            String path = group.group(2).substring(1);
            if (kinds.isEmpty()) {
                limit = Math.min(limit, least(groups, path, "memory.max"));
                // Beside groups of version 1.
                limit = Math.min(limit, least(groups.resolve("unified"), path, "memory.max"));
            } else if (("," + kinds + ",").contains(",memory,")) {
                limit =
                        Math.min(
                                limit,
                                least(groups.resolve("memory"), path, "memory.limit_in_bytes"));
            }
        }
        return limit < host ? new HostMemory(limit, true) : new HostMemory(host, false);
    }

    /**
     * Returns a warning for a guest that fits into the limit alone, but not together with this
     * process's own memory: the kernel silently kills the process when the guest uses all its RAM.
     * Empty if both fit.
     */
    String trouble(long guest) {
        if (!limited || guest <= bytes - OWN) {
            return "";
        }
        return ("a guest of %s plus up to %dM for Queztl itself exceeds the %dM limit of this"
                        + " control group or container; the VM is killed if the guest uses all its"
                        + " memory, so give it less with -m.")
                .formatted(MemorySize.format(guest), OWN >> 20, bytes >> 20);
    }

    /** A container may see its own cgroup as the root, yet be given a path from above that root. */
    private static long least(Path top, String path, String file) {
        long least = Long.MAX_VALUE;
        try {
            Path named = top.resolve(path).normalize();
            Path folder = named.startsWith(top) ? named : top;
            for (@Nullable Path at = folder;
                    at != null && at.startsWith(top);
                    at = at.getParent()) {
                String text = read(at.resolve(file)).strip();
                if (text.matches("[0-9]{1,18}")) {
                    least = Math.min(least, Long.parseLong(text));
                }
            }
        } catch (InvalidPathException e) {
            // A group whose name the JVM cannot say.
        }
        return least;
    }

    private static String read(Path file) {
        try {
            return Files.isReadable(file) ? Files.readString(file) : "";
        } catch (IOException e) {
            return "";
        }
    }
}
