package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/** Processes that were made by {@code clone(2)}, and that the JVM does not know of. */
public final class ChildProcesses {
    /** Numbers of signals. */
    public static final int SIGKILL = 9, SIGCONT = 18;

    private static final int WUNTRACED = 2, OF_THIS_THREAD = 0x2000_0000, OF_ANY_KIND = 0x4000_0000;
    private static final int STOPPED = 0x7f;

    /** The kind of a process's clock that counts exactly (Linux, posix-timers.h). */
    private static final int CPUCLOCK_SCHED = 2;

    private static final LibcFunction WAITPID = LibcFunction.ofInt("waitpid");
    private static final LibcFunction KILL = LibcFunction.ofInt("kill");
    private static final LibcFunction TGKILL = LibcFunction.systemCall("tgkill", 234, 131);

    private ChildProcesses() {}

    /**
     * What has happened to a child.
     *
     * @param stopped it was stopped by a signal; otherwise it has ended, and is reaped
     */
    public record Change(int process, boolean stopped) {}

    /** Waits until a child of the calling thread ends or stops; null if the thread has none. */
    public static @Nullable Change await() {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment status = local.allocate(JAVA_INT);
            long process =
                    WAITPID.result(-1, status.address(), WUNTRACED | OF_THIS_THREAD | OF_ANY_KIND);
            return process < 0
                    ? null
                    : new Change((int) process, (status.get(JAVA_INT, 0) & 0xff) == STOPPED);
        }
    }

    /** Waits until a child has ended. */
    public static void reap(int process) {
        WAITPID.result(process, 0, OF_ANY_KIND);
    }

    /** Waits until a child has ended; returns its status as a shell does, or 0 if it is none. */
    public static int awaitStatus(int process) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment status = local.allocate(JAVA_INT);
            WAITPID.result(process, status.address(), 0);
            int signal = status.get(JAVA_INT, 0) & 0x7f;
            return signal == 0 ? status.get(JAVA_INT, 0) >> 8 & 0xff : 128 + signal;
        }
    }

    /** Sends a signal to a process, if it exists. */
    public static void signal(int process, int signal) {
        KILL.once(process, signal);
    }

    /** Sends a signal to one thread of a process, if it exists. */
    public static void signal(int process, int thread, int signal) {
        TGKILL.once(process, thread, signal);
    }

    /** Returns the CPU time of all threads of a process in nanoseconds, or 0 if it is gone. */
    public static long cpuNanos(int process) {
        try {
            return PosixClock.nanos(~process << 3 | CPUCLOCK_SCHED);
        } catch (LinuxException e) {
            return 0;
        }
    }
}
