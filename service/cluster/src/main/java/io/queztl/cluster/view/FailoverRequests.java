package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.FailoverService;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.images.disk.ImageFormat;
import io.queztl.node.WantedRecord;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What users can ask of failover: to turn it on or off, and to move or drop a lost node's VM. */
final class FailoverRequests implements FailoverService {
    /** A grace, and the failover after it. */
    private static final Duration START_LIMIT = Duration.ofSeconds(90);

    private final Cluster cluster;

    FailoverRequests(Cluster cluster) {
        this.cluster = cluster;
    }

    /**
     * Changes the mode of a VM of this node; a running one can only begin to fail over. At every
     * step, a VM that the cluster would start elsewhere needs a lease here.
     */
    void setMode(StoredVm vm, PlacementSpec.Ha ha) throws IOException, InterruptedException {
        boolean live =
                ha != PlacementSpec.Ha.OFF
                        && vm.running()
                        && List.of(PlacementSpec.Ha.OFF, ha)
                                .contains(StoredDefinition.placement(vm).ha());
        try (VmLock _ = live ? null : VmLock.takeToChangeHa(vm)) {
            VmDefinition old = StoredDefinition.read(vm, cluster.home());
            VmDefinition next = old.withPlacement(old.placement().withHa(ha));
            VmRecord record = cluster.store().latest().vms().get(vm.id());
            if (record == null && ha != PlacementSpec.Ha.OFF) {
                throw CommandException.usage(
                        "VM '%s' has no record in the cluster, which --ha needs; 'queztl migrate' gives it one."
                                .formatted(vm.title()));
            }
            if (live && record != null) {
                VmChange.requireAtRest(cluster.store().current(), record, cluster.self());
                if (record.placement().ha() == ha && old.placement().ha() == ha) {
                    return;
                }
            }
            if (ha != PlacementSpec.Ha.OFF) {
                FailoverRules.check(cluster, next, vm, cluster.log());
                StoredDefinition.placement(vm, next.placement());
            }
            try {
                if (live) {
                    cluster.local().call(vm.id(), new Operation.Fence(true));
                }
                if (record != null) {
                    String text = VmRecords.text(next, cluster.home());
                    cluster.store()
                            .commit(new FailoverChange.SetHa(vm.id(), cluster.self(), ha, text));
                }
            } catch (CommandException e) {
                if (e.code() != ErrorCode.UNAVAILABLE) { // else the commit may still land
                    StoredDefinition.placement(vm, old.placement());
                    if (live) {
                        unfence(vm, e);
                    }
                }
                throw e;
            }
            StoredDefinition.placement(vm, next.placement());
        }
        if (live) {
            WantedRecord.awaitStart(cluster.home(), vm, cluster.log());
        }
    }

    private void unfence(StoredVm vm, CommandException failure) {
        try {
            cluster.local().call(vm.id(), new Operation.Fence(false));
        } catch (CommandException e) {
            failure.addSuppressed(e);
        }
    }

    @Override
    public String order(String vm, boolean force, Consumer<String> progress)
            throws InterruptedException {
        ClusterState state = cluster.store().latest();
        VmRecord record = VmLocator.record(state, vm);
        if (record == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "the cluster has no record of a VM '%s'; 'queztl ps -a' lists the VMs."
                            .formatted(vm));
        }
        boolean away = isAway(state, record);
        if (obstacle(state, record, away || force) instanceof String obstacle) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot fail VM '%s' over: %s.".formatted(record.name(), obstacle));
        }
        if (state.checkpoints().quorum(record.id()) instanceof Quorum quorum
                && quorum.shortfall(node -> cluster.health().apply(node) != null)
                        instanceof String shortfall) {
            progress.accept(
                    "warning: VM '%s' may lose data: %s.".formatted(record.name(), shortfall));
        }
        state =
                cluster.store()
                        .commit(
                                new FailoverChange.OrderFailover(
                                        record.id(), record.epoch(), !away));
        progress.accept("waiting until the VM's lease has run out and another node has it ...");
        state = await(state, record.id(), (now, _) -> now.failovers().isPending(record.id()));
        VmRecord moved = state.vms().getOrDefault(record.id(), record);
        if (moved.reason() instanceof VmRecord.Reason reason) {
            progress.accept("VM '%s' has %s.".formatted(moved.name(), reason.text()));
        }
        return moved.node();
    }

    @Override
    public void shutDown(boolean undo, Consumer<String> progress) throws InterruptedException {
        new ClusterShutdown(cluster).run(undo, progress);
    }

    private @Nullable String obstacle(ClusterState state, VmRecord vm, boolean needed) {
        if (!needed) {
            return "its node '%s' answers; 'queztl migrate %s' loses nothing, and --force fails it over anyway"
                    .formatted(vm.node(), vm.name());
        }
        if (vm.placement().failsOver()) {
            return state.checkpoints().holders(vm.id()).stream()
                            .anyMatch(node -> cluster.health().apply(node) != null)
                    ? null
                    : "no node that answers has a checkpoint of it";
        }
        return VmRecords.definition(vm, cluster.home()) instanceof VmDefinition definition
                        && isAllInCeph(definition.spec())
                ? null
                : "it has no --ha, and not all of its data is in Ceph";
    }

    private static boolean isAllInCeph(VmSpec spec) {
        return SharedRoot.of(spec) != null
                && spec.devices(ShareConfig.class).isEmpty()
                && spec.devices(DiskConfig.class).stream()
                        .allMatch(disk -> disk.format() == ImageFormat.RBD);
    }

    /**
     * Returns the record of a VM that has lost its folder, or fails over and has lost its node;
     * else rethrows.
     */
    private VmRecord lost(String vm, CommandException failure) {
        ClusterState state = cluster.store().current();
        if (failure.code() == ErrorCode.UNAVAILABLE
                && VmLocator.record(state, vm) instanceof VmRecord record
                && isManagedWithoutItsNode(state, record)
                && isAway(state, record)) {
            return record;
        }
        throw failure;
    }

    /** Returns whether commands for a VM make sense although no node has it. */
    static boolean isManagedWithoutItsNode(ClusterState state, VmRecord vm) {
        return vm.placement().failsOver()
                || state.failovers().isPending(vm.id())
                || state.failovers().damage(vm) != null;
    }

    private boolean isAway(ClusterState state, VmRecord vm) {
        return state.failovers().isPending(vm.id())
                || state.failovers().damage(vm) != null
                || cluster.health().apply(vm.node()) == null;
    }

    /**
     * Has a VM whose start has failed for lack of its node fail over, and waits until it has one.
     *
     * @return its id
     */
    String awaitNode(String vm, CommandException failure, Consumer<String> progress)
            throws InterruptedException {
        VmRecord record = lost(vm, failure);
        if (!record.placement().failsOver()) {
            throw failure;
        }
        ClusterState state = cluster.store().latest();
        if (!state.failovers().isPending(record.id())) {
            Failovers.Entry entry = state.failovers().entry(record.id());
            state =
                    cluster.store()
                            .commit(
                                    new FailoverChange.SetWanted(
                                            record.id(), record.epoch(), entry.reports(), true));
            // That has ended the node's promise, but the VM has not run since it lost nothing.
            if (Objects.equals(entry.loss(), 0L)) {
                state =
                        cluster.store()
                                .commit(
                                        new FailoverChange.OrderFailover(
                                                record.id(), record.epoch(), false));
            }
        }
        progress.accept("queztl: its node does not answer; waiting for the VM to fail over ...");
        await(state, record.id(), this::isAway);
        return record.id();
    }

    private ClusterState await(
            ClusterState first, String id, BiPredicate<ClusterState, VmRecord> waiting)
            throws InterruptedException {
        ClusterState state = first;
        long end = System.nanoTime() + cluster.scaled(START_LIMIT).toNanos();
        while (state.vms().get(id) instanceof VmRecord now && waiting.test(state, now)) {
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
        return state;
    }

    /**
     * Drops a VM whose removal has failed for lack of its node or its folder. A folder that turns
     * up later is not deleted.
     */
    void abandon(String vm, boolean force, CommandException failure) throws InterruptedException {
        VmRecord record = lost(vm, failure);
        if (!force && record.placement().failsOver()) {
            throw failure;
        }
        cluster.store().commit(new FailoverChange.AbandonVm(record.id(), record.epoch()));
    }
}
