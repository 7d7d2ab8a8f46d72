package io.queztl.node;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.BootClock;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Waits until the cluster knows that a VM which fails over was started or stopped. The daemon
 * reports that by itself, and its next {@link Lease} shows the result.
 */
public final class WantedRecord {
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(15);
    private static final int POLL_MILLIS = 20;

    private WantedRecord() {}

    /** Warns if the start is not recorded in time. */
    public static void awaitStart(Home home, StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (!await(home, vm, true)) {
            progress.accept(
                    "queztl: warning: the cluster has not recorded the start yet; until it has, the VM does not fail over.");
        }
    }

    /**
     * @throws CommandException if the stop is not recorded in time
     */
    static void awaitStop(Home home, StoredVm vm) throws IOException, InterruptedException {
        if (!await(home, vm, false)) {
            throw stopNotRecorded(vm);
        }
    }

    static CommandException stopNotRecorded(StoredVm vm) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "VM '%s' has stopped on this node, but the cluster has not recorded that and may start it on another; see 'queztl cluster status', and stop it again."
                        .formatted(vm.title()));
    }

    private static boolean await(Home home, StoredVm vm, boolean wanted)
            throws IOException, InterruptedException {
        LeaseFile file = LeaseFile.of(home);
        long end = BootClock.nanos() + LIMIT_NANOS;
        // A VM that has been started or has ended meanwhile needs no record of this step.
        while (wanted ? vm.running() : !vm.running()) {
            Lease lease = file.read();
            if (lease != null
                    && lease.vms().get(vm.id()) instanceof Lease.Grant grant
                    && grant.wanted() == wanted) {
                break;
            }
            if (BootClock.nanos() > end) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }
}
