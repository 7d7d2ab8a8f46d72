package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/**
 * Confines a thread, and the programs that it starts, to a few files (landlock(7)). On x86-64 they
 * also lose the system calls that Landlock does not govern: sockets, signals to other processes,
 * and changes of a file's attributes. They can neither create nor remove a file anywhere.
 */
public final class Confinement {
    private static final LibcFunction CREATE =
            LibcFunction.systemCall("landlock_create_ruleset", 444, 444);
    private static final LibcFunction ADD = LibcFunction.systemCall("landlock_add_rule", 445, 445);
    private static final LibcFunction RESTRICT =
            LibcFunction.systemCall("landlock_restrict_self", 446, 446);

    private static final int VERSION = 1, PATH_BENEATH = 1;
    private static final long EXECUTE = 1, WRITE = 2, READ = 4, LIST = 8, TRUNCATE = 1 << 14;

    /** The rights that each version of Landlock knows, from the first on. */
    private static final long[] KNOWN = {0x1fff, 0x3fff, 0x7fff, 0x7fff, 0xffff};

    private static final int O_PATH = 0x20_0000, O_CLOEXEC = 0x8_0000;

    /** Beyond those of a VM's process: fork, vfork and execve. */
    private static final Set<Integer> ADDED = Set.of(57, 58, 59);

    private static final String REMOVED =
            "socket.*|connect|bind|.*chmod.*|.*chown.*|.*(set|remove)xattr|.*utime.*|truncate|.*kill|rt_sigqueueinfo|setpriority|sched_set.*|ioctl|inotify.*";

    private Confinement() {}

    /**
     * Confines the calling platform thread for good. Paths that do not exist are left out.
     *
     * @param readable files and folders that it may read and execute
     * @param writable files that it may overwrite
     * @throws LinuxException if the kernel has no Landlock
     */
    public static void ofThread(List<Path> readable, List<Path> writable) {
        long known = KNOWN[(int) Math.min(CREATE.call(0, 0, VERSION), KNOWN.length) - 1];
        try (Arena local = Arena.ofConfined()) {
            int rules = (int) CREATE.call(local.allocateFrom(JAVA_LONG, known).address(), 8, 0);
            try {
                for (Path path : readable) {
                    allow(
                            rules,
                            path,
                            EXECUTE | READ | (Files.isDirectory(path) ? LIST : 0),
                            local);
                }
                for (Path path : writable) {
                    allow(rules, path, (WRITE | TRUNCATE) & known, local);
                }
                // The JDK lists a child's descriptors there in order to close them.
                allow(rules, Path.of("/proc"), LIST, local);
                boolean _ = SystemCallFilter.beginForThread(ADDED, REMOVED);
                RESTRICT.call(rules, 0);
            } finally {
                LibcFunction.close(rules);
            }
        }
    }

    private static void allow(int rules, Path path, long rights, Arena local) {
        MemorySegment name = local.allocateFrom(path.toString());
        long file = LibcFunction.variadic("open").result(name.address(), O_PATH | O_CLOEXEC);
        if (file < 0) {
            return;
        }
        try {
            MemorySegment rule = local.allocate(12, 8);
            rule.set(JAVA_LONG, 0, rights);
            rule.set(JAVA_INT, 8, (int) file);
            ADD.call(rules, PATH_BENEATH, rule.address(), 0);
        } finally {
            LibcFunction.close((int) file);
        }
    }
}
