package io.queztl.runner;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Log;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmRun;
import io.queztl.vmm.builder.Outcome;
import java.io.IOException;
import java.nio.file.Files;

/** One run of a stored VM: locks it, runs it, and records how it has ended. */
final class PersistentRun {
    private PersistentRun() {}

    /** Runs the VM to its end, and returns the exit status. */
    static int run(
            StoredVm vm,
            VmDefinition definition,
            HostIo io,
            RunListener listener,
            RunnerFactory runners)
            throws IOException, InterruptedException {
        try (VmLock lock = VmLock.take(vm)) {
            Log.recordIn(message -> lock.vm().recordWarning(message));
            HostIo streams = OutputLog.streams(vm, io);
            // Only a guest that boots unpacks the pending files.
            boolean boots = !RestoredState.of(vm.folder()).willResume();
            boolean hadDisk = RootDisk.hasDisk(vm.folder());
            try {
                return runners.create(complete(definition.spec(), vm), streams, listener, lock)
                        .healthCheck(definition.effectiveHealth())
                        .run(ending -> record(ending, lock, boots, io));
            } catch (CommandException e) {
                fail(lock, e.code().exitStatus(), hadDisk);
                throw e;
            } catch (IOException | RuntimeException e) {
                fail(lock, ExitStatus.INTERNAL, hadDisk);
                throw e;
            }
        }
    }

    /** A start deletes an unwritten disk, to take that of a cached guest instead. */
    private static void fail(VmLock lock, int status, boolean hadDisk) {
        try {
            if (hadDisk) {
                RootDisk.renew(lock.vm().folder());
            }
        } catch (IOException e) {
            Log.debug(PersistentRun.class, "a new disk, which the next start creates too", e);
        }
        lock.failed(status);
    }

    /** Adds what the VM's folder holds for this run. The lock keeps it from changing. */
    private static VmSpec complete(VmSpec spec, StoredVm vm) throws IOException {
        return PendingFiles.addTo(spec, vm);
    }

    /**
     * Records the end of a run, and returns the exit status.
     *
     * @param booted whether the guest has unpacked the VM's pending files
     */
    static int record(Ending ending, VmLock lock, boolean booted, HostIo io) {
        int status = RunEnd.status(ending, io);
        if (ending.outcome() instanceof Outcome.Migrated) {
            lock.migrated();
            return status;
        }
        if (ending.outcome() instanceof Outcome.Stopped
                && ending.commanded()
                && Files.exists(lock.vm().folder().resolve(StoredVm.CONTAINER))) {
            // Docker's clients know a container that was forced off by this status.
            status = VmRun.KILLED;
        }
        if (ending.withHost() && !(ending.outcome() instanceof Outcome.NoRoom)) {
            // Not the command's status: every restart policy applies, also after an exit with 0.
            status = ExitStatus.TERMINATED;
            lock.ended(status, VmRun.HOST_SHUTDOWN, false);
        } else {
            lock.ended(
                    status,
                    ending.outOfMemory() && status == VmRun.KILLED
                            ? VmRun.OUT_OF_MEMORY
                            : describe(ending.outcome()),
                    ending.commanded() && ending.status().isPresent());
        }
        if (booted && ending.status().isPresent()) {
            // The guest has unpacked the pending files before its command.
            try {
                PendingFiles.done(lock.vm());
            } catch (IOException e) {
                // The next start unpacks them again.
                lock.vm()
                        .warn(
                                PersistentRun.class,
                                "cannot delete the files that were copied into it before its"
                                        + " start",
                                e,
                                "the next start unpacks them again, over later changes; check"
                                        + " the data folder's disk");
            }
        }
        return status;
    }

    /** The values of {@code outcome} in {@code run.json}. */
    private static String describe(Outcome outcome) {
        return switch (outcome) {
            case Outcome.PoweredOff _ -> "powered off";
            case Outcome.Stopped _ -> "stopped";
            case Outcome.DebugExit _ -> "debug exit";
            case Outcome.Reset _ -> "reset itself";
            case Outcome.Panicked _ -> "kernel panicked";
            case Outcome.WatchdogExpired _ -> "watchdog expired";
            case Outcome.Crashed _ -> "crashed";
            case Outcome.NoRoom _ -> "no room for a disk";
            case Outcome.DiskLost _ -> "lost a disk";
            case Outcome.NodeLost _ -> "lost a node";
            case Outcome.Migrated _ -> "migrated";
            case Outcome.MigrationFailed _ -> "post-copy failed";
            case Outcome.Failed _ -> "error in Queztl";
        };
    }
}
