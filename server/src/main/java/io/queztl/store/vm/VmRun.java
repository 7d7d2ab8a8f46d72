package io.queztl.store.vm;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The last time that a VM ran, or runs.
 *
 * @param number how often it has been started
 * @param failures how often in a row it has ended with another status than 0
 * @param pid its process
 * @param started when its guest began
 * @param ended when; null if it runs, or if its process was killed
 * @param status with which it ended, as {@code queztl run} would have
 * @param outcome how the machine ended, in two or three words
 * @param commanded whether the status is that of the guest's command
 */
public record VmRun(
        long number,
        int failures,
        long pid,
        Instant started,
        @Nullable Instant ended,
        @Nullable Integer status,
        @Nullable String outcome,
        boolean commanded) {
    /** The outcome if the guest's kernel killed the command for want of memory. */
    public static final String OUT_OF_MEMORY = "out of memory";

    /** What Docker and shells say of a process that was killed. */
    private static final int KILLED = 137;

    /** The run after an earlier one. */
    static VmRun after(@Nullable VmRun earlier) {
        return new VmRun(
                earlier == null ? 1 : earlier.number + 1,
                earlier == null ? 0 : earlier.killed().failures,
                ProcessHandle.current().pid(),
                Instant.now(),
                null,
                null,
                null,
                false);
    }

    /** The same run, which ends now. */
    VmRun ended(int with, String how, boolean byCommand) {
        return new VmRun(
                number,
                with == 0 ? 0 : failures + 1,
                pid,
                started,
                Instant.now(),
                with,
                how,
                byCommand);
    }

    /** The same run, whose process is gone without a word. */
    VmRun killed() {
        return ended == null ? ended(KILLED, "its process was killed", false) : this;
    }
}
