package io.queztl.runner;

import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.builder.Outcome;

/** Maps the end of a VM to the exit status of {@code queztl run}. */
public final class RunEnd {
    private RunEnd() {}

    /** Returns the status, and prints an error message if the end was abnormal. */
    public static int status(Ending ending, HostIo io) {
        if (ending.differs()) {
            return io.fail(
                    ExitStatus.DIFFERENCE,
                    "translated code and the interpreter differ, please report the lines above.");
        }
        boolean commanded = ending.commanded();
        return switch (ending.outcome()) {
            case Outcome.PoweredOff p ->
                    !commanded
                            ? ExitStatus.OK
                            : ending.status()
                                    .orElseGet(() ->
                                            io.fail(
                                                    ErrorCode.NO_EXIT_STATUS,
                                                    "the guest powered off before the command"
                                                            + " ended."));
            case Outcome.Stopped s -> !commanded ? ExitStatus.OK : ExitStatus.NO_STATUS;
            case Outcome.DebugExit d -> d.status() & 0xff;
            case Outcome.Reset r ->
                    io.fail(
                            ExitStatus.RESET,
                            "the guest reset itself: it was rebooted, or its kernel panicked.");
            case Outcome.Panicked p -> io.fail(ExitStatus.PANICKED, "the guest's kernel panicked.");
            case Outcome.WatchdogExpired w ->
                    io.fail(ExitStatus.RESET, "the guest was reset because its watchdog expired.");
            case Outcome.Crashed c ->
                    io.fail(ExitStatus.CRASHED, "the guest crashed: " + c.reason() + ".");
            case Outcome.NoRoom n ->
                    io.fail(
                            ErrorCode.HOST_FAILURE,
                            "the VM has ended because %s; the guest's last writes are lost."
                                    .formatted(n.reason()));
            case Outcome.DiskLost d ->
                    io.fail(
                            ErrorCode.HOST_FAILURE,
                            "the VM has ended because %s; the writes that had completed are on the disk."
                                    .formatted(d.reason()));
            case Outcome.NodeLost lost ->
                    io.fail(
                            ErrorCode.HOST_FAILURE,
                            "the VM has ended because %s; its disks have the writes that had completed. Start it again, or restore a snapshot."
                                    .formatted(lost.reason()));
            case Outcome.Migrated _ -> ExitStatus.OK;
            case Outcome.MigrationFailed f ->
                    io.fail(
                            ExitStatus.POST_COPY_FAILED,
                            "the VM has ended because its post-copy migration failed: %s; the guest's memory is lost, and its disks are intact."
                                    .formatted(f.reason()));
            case Outcome.Failed f ->
                    io.fail(
                            ErrorCode.INTERNAL,
                            "an error in Queztl, please report it: " + f.reason() + ".");
        };
    }
}
