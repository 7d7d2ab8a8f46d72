package io.queztl.runner;

import io.queztl.api.LaunchRequest;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Log;
import io.queztl.runner.migration.IncomingMigration;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;

/** The part of a persistent VM's run that follows its migration into this process. */
final class IncomingRun {
    private IncomingRun() {}

    /**
     * Waits for the VM, runs it to its end, and returns the exit status.
     *
     * @param io writes to this process's standard error, which becomes the VM's log
     */
    static int run(
            Home home,
            LaunchRequest launch,
            ReceiveRequest request,
            HostIo io,
            LaunchReporter reporter)
            throws IOException, InterruptedException {
        StoredVm vm = VmStore.of(home).folder(String.valueOf(launch.id()));
        if (vm == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "the folder of the migrating VM has been deleted.");
        }
        try (VmLock lock = VmLock.incoming(vm, request.migration());
                IncomingMigration migration =
                        new IncomingMigration(home, lock, request, reporter::tookOverLog)) {
            Log.recordIn(message -> lock.vm().recordWarning(message));
            // First, so that the source connects and prepares during the warm-up.
            reporter.listening(migration.port());
            WarmUp.briefly(home, launch.vm().spec());
            try {
                return run(home, lock, migration, io, reporter);
            } catch (IOException | RuntimeException e) {
                CommandException failure =
                        e instanceof IOException
                                ? new CommandException(
                                        ErrorCode.HOST_FAILURE, e.getMessage() + ".", e)
                                : Failures.classify(e);
                migration.refuse(String.valueOf(failure.getMessage()));
                lock.failed(failure.code().exitStatus());
                throw failure;
            }
        }
    }

    private static int run(
            Home home, VmLock lock, IncomingMigration migration, HostIo io, RunListener listener)
            throws IOException, InterruptedException {
        VmSpec spec = migration.accept();
        boolean unpacks = PendingFiles.isAttached(spec, lock.vm());
        return new VmRunner(home, spec, OutputLog.streams(lock.vm(), io), listener)
                .persistent(lock)
                .incoming(migration)
                .run(ending -> PersistentRun.record(ending, lock, unpacks, io));
    }
}
