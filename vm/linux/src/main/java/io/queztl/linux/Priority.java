package io.queztl.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** How Linux weighs this process against others that want the CPU ({@code sched(7)}). */
public final class Priority {
    /** The least and the most that a nice value can be. */
    public static final int MOST_URGENT = -20, LEAST_URGENT = 19;

    /** Of a session that has one for itself, whose weight counts against other sessions. */
    private static final Path GROUP = Path.of("/proc/self/autogroup");

    private static final int PRIO_PROCESS = 0;
    private static final int ESRCH = 3;

    private Priority() {}

    /**
     * Sets the nice value of all threads, of child processes too, and of those that start later.
     *
     * @throws LinuxException if this user may not make the process more urgent
     */
    public static void nice(int value) {
        if (!Mmap.available()) {
            return;
        }
        Set<Long> done = new HashSet<>();
        List<Long> left;
        // A thread has the value of the one that starts it, which may not have been changed then.
        while (!(left = threads(done)).isEmpty()) {
            for (long thread : left) {
                long result = Calls.SETPRIORITY.result(PRIO_PROCESS, thread, value);
                if (result < 0 && result != -ESRCH) {
                    throw new LinuxException("setpriority", (int) -result);
                }
            }
            done.addAll(left);
        }
        if (Calls.GETSID.once(0) == Calls.GETPID.once()) {
            try {
                Path _ = Files.writeString(GROUP, String.valueOf(value));
            } catch (IOException e) {
                // The host has no such groups, or has just changed one.
            }
        }
    }

    private static List<Long> threads(Set<Long> without) {
        long self = Calls.GETPID.once();
        return Stream.concat(Stream.of(self), ProcessTree.children(self).stream())
                .flatMap(process -> ProcessTree.threads(process).stream())
                .filter(thread -> !without.contains(thread))
                .toList();
    }

    /** Linked on first use. */
    private static final class Calls {
        static final LibcFunction SETPRIORITY = LibcFunction.ofInt("setpriority");
        static final LibcFunction GETSID = LibcFunction.ofInt("getsid");
        static final LibcFunction GETPID = LibcFunction.ofInt("getpid");
    }
}
