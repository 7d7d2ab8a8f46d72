package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** What users can ask of failover: to turn it on or off, and to move or drop a lost node's VM. */
final class FailoverRequests {
    /** A grace, and the failover after it. */
    private static final Duration START_LIMIT = Duration.ofSeconds(90);

    private final Cluster cluster;

    FailoverRequests(Cluster cluster) {
        this.cluster = cluster;
    }

    /**
     * Changes the mode of a stopped VM of this node. At every step, a VM that the cluster would
     * start elsewhere needs a lease here.
     */
    void setMode(StoredVm vm, PlacementSpec.Ha ha) throws IOException, InterruptedException {
        try (VmLock _ = VmLock.takeToChangeHa(vm)) {
            VmDefinition old = StoredDefinition.read(vm, cluster.home());
            VmDefinition next = old.withPlacement(old.placement().withHa(ha));
            VmRecord record = cluster.store().latest().vms().get(vm.id());
            if (record == null && ha != PlacementSpec.Ha.OFF) {
                throw CommandException.usage(
                        "VM '%s' has no record in the cluster, which --ha needs; 'queztl migrate' gives it one."
                                .formatted(vm.title()));
            }
            if (ha != PlacementSpec.Ha.OFF) {
                FailoverRules.check(cluster, next, cluster.log());
                StoredDefinition.placement(vm, next.placement());
            }
            try {
                if (record != null) {
                    String text = VmRecords.text(next, cluster.home());
                    cluster.store()
                            .commit(new FailoverChange.SetHa(vm.id(), cluster.self(), ha, text));
                }
            } catch (CommandException e) {
                if (e.code() != ErrorCode.UNAVAILABLE) { // else the commit may still land
                    StoredDefinition.placement(vm, old.placement());
                }
                throw e;
            }
            StoredDefinition.placement(vm, next.placement());
        }
    }

    /** Returns the record of a VM that fails over and has lost its node; else rethrows. */
    private VmRecord lost(String vm, CommandException failure) {
        ClusterState state = cluster.store().current();
        if (failure.code() == ErrorCode.UNAVAILABLE
                && VmLocator.record(state, vm) instanceof VmRecord record
                && record.placement().failsOver()
                && isAway(state, record)) {
            return record;
        }
        throw failure;
    }

    private boolean isAway(ClusterState state, VmRecord vm) {
        return state.failovers().isPending(vm.id()) || cluster.health().apply(vm.node()) == null;
    }

    /**
     * Has a VM whose start has failed for lack of its node fail over, and waits until it has one.
     *
     * @return its id
     */
    String awaitNode(String vm, CommandException failure, Consumer<String> progress)
            throws InterruptedException {
        VmRecord record = lost(vm, failure);
        ClusterState state = cluster.store().latest();
        if (!state.failovers().isPending(record.id())) {
            state =
                    cluster.store()
                            .commit(
                                    new FailoverChange.SetWanted(
                                            record.id(),
                                            record.epoch(),
                                            state.failovers().entry(record.id()).reports(),
                                            true));
        }
        progress.accept("queztl: its node does not answer; waiting for the VM to fail over ...");
        long end = System.nanoTime() + cluster.scaled(START_LIMIT).toNanos();
        while (state.vms().get(record.id()) instanceof VmRecord now && isAway(state, now)) {
            if (state.failovers().entry(now.id()).obstacle() != null
                    || System.nanoTime() - end > 0) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "VM '%s' is %s; it starts when it can."
                                .formatted(
                                        now.name(),
                                        Objects.requireNonNullElse(
                                                state.failovers().explain(now),
                                                "waiting to fail over")));
            }
            state = cluster.store().await(state.index(), Duration.ofSeconds(1));
        }
        return record.id();
    }

    /**
     * Drops a VM whose removal has failed for lack of its node. That node sets its folder aside.
     */
    void abandon(String vm, CommandException failure) throws InterruptedException {
        VmRecord record = lost(vm, failure);
        cluster.store().commit(new FailoverChange.AbandonVm(record.id(), record.epoch()));
    }
}
