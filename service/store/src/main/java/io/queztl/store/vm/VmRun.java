package io.queztl.store.vm;

import io.queztl.linux.OwnProcess;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The current or last run of a VM.
 *
 * @param number how often the VM has been started
 * @param failures the number of consecutive runs with a status other than 0
 * @param pid its runner's process
 * @param started when the guest started
 * @param ended null if it is running, or if its process was killed
 * @param status the exit status, as {@code queztl run} would have returned it
 * @param outcome how the machine ended, in two or three words
 * @param commanded whether the status is that of the guest's command
 * @param oomKilled true if any process of the guest's command was killed for lack of memory; else
 *     null
 */
public record VmRun(
        long number,
        int failures,
        long pid,
        Instant started,
        @Nullable Instant ended,
        @Nullable Integer status,
        @Nullable String outcome,
        boolean commanded,
        @Nullable Boolean oomKilled) {
    /** The outcome if the guest's kernel killed the command for lack of memory. */
    public static final String OUT_OF_MEMORY = "out of memory";

    /** The outcome if the VM has ended because its host shut down, or by SIGTERM. */
    public static final String HOST_SHUTDOWN = "host shut down";

    /** The status that Docker and shells report for a killed process. */
    public static final int KILLED = 137;

    private static final String KILLED_OUTCOME = "its process was killed";

    /** Returns whether it has ended although the guest has not powered off. */
    boolean wasInterrupted() {
        return outcome != null
                && List.of(
                                KILLED_OUTCOME,
                                HOST_SHUTDOWN,
                                "reset itself",
                                "kernel panicked",
                                "watchdog expired",
                                "crashed",
                                "error in Queztl",
                                "stopped",
                                "post-copy failed",
                                "lost a disk",
                                "lost a node")
                        .contains(outcome);
    }

    /** The run after an earlier one. */
    static VmRun after(@Nullable VmRun earlier) {
        return new VmRun(
                earlier == null ? 1 : earlier.number + 1,
                earlier == null ? 0 : earlier.killed().failures,
                OwnProcess.pid(),
                Instant.now(),
                null,
                null,
                null,
                false,
                null);
    }

    /** Returns this run, continued by this process after a migration. */
    VmRun continued() {
        return new VmRun(
                number, failures, OwnProcess.pid(), started, null, null, null, false, oomKilled);
    }

    /** Returns this run, ended now. */
    VmRun ended(int with, String how, boolean byCommand) {
        return new VmRun(
                number,
                with == 0 || how.equals(HOST_SHUTDOWN) ? 0 : failures + 1,
                pid,
                started,
                Instant.now(),
                with,
                how,
                byCommand,
                oomKilled);
    }

    /** Returns this run after a kill for lack of memory. */
    VmRun withOomKill() {
        return new VmRun(number, failures, pid, started, ended, status, outcome, commanded, true);
    }

    /** Returns this run as killed, unless its process recorded an end. */
    VmRun killed() {
        return ended == null ? ended(KILLED, KILLED_OUTCOME, false) : this;
    }
}
