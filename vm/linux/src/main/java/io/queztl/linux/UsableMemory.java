package io.queztl.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The memory that this process and its children may use: the host's, or less if a control group,
 * such as a container's, has a limit (Linux documentation, admin-guide/cgroup-v1/memory and
 * cgroup-v2). Every group from the process's own up counts.
 *
 * @param totalBytes {@link Long#MAX_VALUE} without {@code /proc/meminfo}
 * @param availableBytes what is unused, or holds only cached files
 * @param limited whether the total is less than the host has
 */
public record UsableMemory(long totalBytes, long availableBytes, boolean limited) {
    private static final Pattern NUMBER = Pattern.compile(" *([0-9]{1,18})\\b");
    private static final Pattern GROUP = Pattern.compile("(?m)^[0-9]+:([^:]*):(/.*)$");

    /**
     * The file names of a version of control groups.
     *
     * @param prefix of the keys in {@code memory.stat} that include the groups below
     */
    private record Version(String limit, String usage, String prefix) {}

    private static final Version V1 =
            new Version("memory.limit_in_bytes", "memory.usage_in_bytes", "total_");
    private static final Version V2 = new Version("memory.max", "memory.current", "");

    /** Measures it now. */
    public static UsableMemory measure() {
        return measure(Path.of("/"));
    }

    /**
     * Reads another file tree.
     *
     * @param root the folder that contains {@code proc} and {@code sys}
     */
    public static UsableMemory measure(Path root) {
        String info = read(root.resolve("proc/meminfo"));
        long total = number(info, "MemTotal:") << 10;
        UsableMemory memory =
                new UsableMemory(
                        total == 0 ? Long.MAX_VALUE : total,
                        number(info, "MemAvailable:") << 10,
                        false);
        for (Group group : groups(root)) {
            memory = memory.withinGroup(group.folder, group.version);
        }
        return memory;
    }

    /** Returns what this process can still take before the kernel kills one: memory and swap. */
    public static long roomBytes() {
        return roomBytes(Path.of("/"));
    }

    static long roomBytes(Path root) {
        UsableMemory memory = measure(root);
        if (memory.totalBytes == Long.MAX_VALUE) {
            return Long.MAX_VALUE;
        }
        long swap = number(read(root.resolve("proc/meminfo")), "SwapFree:") << 10;
        for (Group group : swap == 0 ? List.<Group>of() : groups(root)) {
            swap = Math.min(swap, group.swapRoom());
        }
        return memory.availableBytes + swap;
    }

    /** Returns the outermost control group whose limit is the total; null if there is none. */
    public @Nullable Path limitingGroup() {
        for (Group group : groups(Path.of("/")).reversed()) {
            if (number(read(group.folder.resolve(group.version.limit())), "") == totalBytes) {
                return group.folder;
            }
        }
        return null;
    }

    private record Group(Path folder, Version version) {
        long swapRoom() {
            if (version.equals(V2)) {
                return Math.max(limit("memory.swap.max") - value("memory.swap.current"), 0);
            }
            // These two count memory and swap together.
            long both = limit("memory.memsw.limit_in_bytes") - value("memory.memsw.usage_in_bytes");
            return limit("memory.swappiness") == 0
                    ? 0
                    : Math.max(
                            both - Math.max(value(version.limit()) - value(version.usage()), 0), 0);
        }

        private long value(String file) {
            return number(read(folder.resolve(file)), "");
        }

        private long limit(String file) {
            Matcher number = NUMBER.matcher(read(folder.resolve(file)));
            return number.lookingAt() ? Long.parseLong(number.group(1)) : Long.MAX_VALUE;
        }
    }

    private static List<Group> groups(Path root) {
        List<Group> all = new ArrayList<>();
        Path groups = root.resolve("sys/fs/cgroup");
        Matcher group = GROUP.matcher(read(root.resolve("proc/self/cgroup")));
        while (group.find()) {
            String kinds = group.group(1);
            String path = group.group(2).substring(1);
            if (kinds.isEmpty()) {
                // Beside groups of version 1, those of version 2 are in 'unified'.
                addUpwards(all, groups, path, V2);
                addUpwards(all, groups.resolve("unified"), path, V2);
            } else if (("," + kinds + ",").contains(",memory,")) {
                addUpwards(all, groups.resolve("memory"), path, V1);
            }
        }
        return all;
    }

    /** A container may see its own group as the root, yet be given a path from above that root. */
    private static void addUpwards(List<Group> all, Path top, String path, Version version) {
        try {
            Path named = top.resolve(path).normalize();
            for (@Nullable Path at = named.startsWith(top) ? named : top;
                    at != null && at.startsWith(top);
                    at = at.getParent()) {
                all.add(new Group(at, version));
            }
        } catch (InvalidPathException e) {
            // The JVM's locale cannot encode the group's name.
        }
    }

    private UsableMemory withinGroup(Path group, Version version) {
        long limit = number(read(group.resolve(version.limit())), "");
        if (limit == 0) {
            return this;
        }
        // Guests' RAM is shared memory, which these two keys do not count.
        String stat = read(group.resolve("memory.stat"));
        long cached =
                number(stat, version.prefix() + "active_file")
                        + number(stat, version.prefix() + "inactive_file");
        long used = number(read(group.resolve(version.usage())), "") - cached;
        return new UsableMemory(
                Math.min(totalBytes, limit),
                Math.min(availableBytes, Math.clamp(limit - used, 0, limit)),
                limited || limit < totalBytes);
    }

    /** Returns the number after a key at the start of a line; 0 if there is none, or it is huge. */
    private static long number(String text, String key) {
        int start = ("\n" + text).indexOf("\n" + key);
        if (start < 0) {
            return 0;
        }
        Matcher number = NUMBER.matcher(text).region(start + key.length(), text.length());
        return number.lookingAt() ? Long.parseLong(number.group(1)) : 0;
    }

    private static String read(Path file) {
        try {
            return Files.isReadable(file) ? Files.readString(file) : "";
        } catch (IOException e) {
            return "";
        }
    }
}
