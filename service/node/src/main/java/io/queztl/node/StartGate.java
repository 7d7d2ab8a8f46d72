package io.queztl.node;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.Backoff;
import io.queztl.store.cluster.Clearance;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Holds back starts on a member of a cluster until its daemon has given its {@link Clearance}. A
 * node whose files were restored from a backup would otherwise start VMs that run elsewhere.
 */
final class StartGate {
    /** How long a user's start, and a VM without a record, wait for the cluster. */
    static final Duration PATIENCE = Duration.ofSeconds(10);

    /** Enough for a daemon to start and for an election. */
    private static final Duration LIMIT = Duration.ofSeconds(30);

    private static final Duration QUIET = Duration.ofSeconds(3);
    private static final int POLL_MILLIS = 20;

    private final Home home;

    StartGate(Home home) {
        this.home = home;
    }

    /** Returns whether a VM may start now. */
    boolean isOpen(StoredVm vm) {
        return !MemberFile.exists(home)
                || Clearance.read(home) instanceof Clearance now
                        && now.confirmed()
                        && !now.withholds(vm);
    }

    /** Returns whether the daemon knows a reason to hold a VM back, such as its record. */
    boolean isWithheld(StoredVm vm) {
        return Clearance.read(home) instanceof Clearance now && now.withholds(vm);
    }

    /** Returns whether a folder is only an old copy of a VM that is on another node. */
    boolean hasMoved(StoredVm vm) {
        return MemberFile.exists(home)
                && Clearance.read(home) instanceof Clearance now
                && now.hasMoved(vm);
    }

    /**
     * Waits until a user's start may go on. Without a quorum it does so after a warning.
     *
     * @param leased whether the VM fails over, and so needs a quorum anyway
     * @throws CommandException if the VM must not run from this folder
     */
    void await(StoredVm vm, boolean leased, Consumer<String> progress) throws InterruptedException {
        long begun = System.nanoTime();
        boolean announced = false;
        Backoff backoff = new Backoff(POLL_MILLIS);
        while (!isOpen(vm) || leased && vm.isNewcomer()) {
            Duration waited = Duration.ofNanos(System.nanoTime() - begun);
            boolean confirmed = Clearance.read(home) instanceof Clearance now && now.confirmed();
            if (!vm.exists() || hasMoved(vm)) {
                throw vm.migrated();
            }
            if (!leased && !confirmed && waited.compareTo(PATIENCE) > 0) {
                progress.accept(
                        "queztl: warning: this node has not reached its cluster since it booted; if its files are from a backup, VM '%s' may be running on another node."
                                .formatted(vm.title()));
                return;
            }
            if (waited.compareTo(LIMIT) > 0) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "cannot start VM '%1$s': the cluster has not confirmed that this node's copy is the current one; see 'queztl inspect %1$s' and 'queztl cluster status'."
                                .formatted(vm.title()));
            }
            if (!announced && waited.compareTo(QUIET) > 0) {
                announced = true;
                progress.accept(
                        "queztl: waiting for the cluster to confirm that the VM belongs here ...");
            }
            backoff.sleep();
        }
    }
}
