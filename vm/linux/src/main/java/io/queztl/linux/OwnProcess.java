package io.queztl.linux;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Identifies this process. After a {@link ProcessFork}, the JDK still describes the original. */
public final class OwnProcess {
    private static volatile long pid = ProcessHandle.current().pid();

    /** By {@link System#nanoTime}; null unless this process is a fork. */
    private static volatile @Nullable Long forked;

    private OwnProcess() {}

    /** Returns its ID. */
    public static long pid() {
        return pid;
    }

    /** Returns the time since it was forked; null if it is no fork. */
    public static @Nullable Duration sinceFork() {
        return forked instanceof Long then ? Duration.ofNanos(System.nanoTime() - then) : null;
    }

    static void becomeFork(long newPid) {
        pid = newPid;
        forked = System.nanoTime();
    }
}
