package io.queztl.cluster.state;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A change of the {@link Failovers}. One that names an epoch is refused unless the VM's record has
 * it, and each step of a failover raises it. So a commit that lands late does no harm.
 */
public sealed interface FailoverChange extends Change {
    @Override
    default int version() {
        return 2;
    }

    /**
     * Changes the mode of a VM that is stopped or fenced.
     *
     * @param definition the new value of {@link VmRecord#definition}
     */
    record SetHa(String vm, String node, PlacementSpec.Ha ha, String definition)
            implements FailoverChange {
        @Override
        public int version() {
            return ha == PlacementSpec.Ha.CHECKPOINTS ? Quorum.VERSION : 2;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = existing(state, vm);
            VmChange redefine =
                    new VmChange.RedefineVm(
                            vm, node, record.cpus(), record.memoryBytes(), definition);
            ClusterState changed =
                    redefine.apply(
                            state.withVm(vm, record.withPlacement(record.placement().withHa(ha))));
            if (!record.placement().withHa(ha).isSynchronous()
                    && state.checkpoints().quorum(vm) != null) {
                changed = CheckpointHolders.set(changed, vm, state.checkpoints().of(vm), null);
            }
            return Failovers.set(changed, vm, state.failovers().entry(vm).wanted(false));
        }
    }

    /**
     * Records whether a VM should be running.
     *
     * @param reports that of its entry, so that the report of a start cannot overtake a later stop
     */
    record SetWanted(String vm, long epoch, long reports, boolean wanted)
            implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            state.failovers().requireNotPending(record);
            Failovers.Entry entry = state.failovers().entry(vm);
            if (entry.reports() != reports) {
                throw changed(record);
            }
            return Failovers.set(state, vm, entry.wanted(wanted));
        }
    }

    /**
     * Records why a VM is not started elsewhere.
     *
     * @param obstacle null if its node is back
     */
    record ExplainFailover(String vm, long epoch, @Nullable String obstacle)
            implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            at(state, vm, epoch);
            Failovers.Entry entry = state.failovers().entry(vm);
            return Failovers.set(state, vm, entry.with(entry.since(), entry.pending(), obstacle));
        }
    }

    /**
     * Begins a failover: raises the epoch, which stops the renewal of the VM's leases and outdates
     * its processes. A migration ends without an outcome.
     *
     * @param migration the id of the migration that the VM must be in; null for none
     */
    record RevokeLeases(String vm, long epoch, @Nullable String migration)
            implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            state.failovers().requireNotPending(record);
            VmRecord.Migration moving = record.migration();
            boolean due =
                    state.failovers().entry(vm).wanted()
                            || state.failovers().damage(record) != null;
            if (!record.placement().failsOver()
                    || !Objects.equals(migration, moving == null ? null : moving.id())
                    || moving == null && !due) {
                throw changed(record);
            }
            // A target that has run the guest has the newer disk.
            List<String> holders =
                    moving == null
                            ? List.of(record.node())
                            : List.of(moving.target(), record.node());
            long next = (moving == null ? epoch : moving.epoch()) + 1;
            return advance(
                    state,
                    record.placed(record.node(), next, null),
                    new Failovers.Pending(next, holders, holders, false, List.of(), false),
                    null);
        }
    }

    /**
     * Records what is wrong with a VM's folder. One that fails over is then restored from a
     * checkpoint, also if it is stopped.
     *
     * @param damage null if the folder is intact again
     */
    record ReportDamage(String vm, long epoch, @Nullable Damage damage) implements FailoverChange {
        @Override
        public int version() {
            return 3;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            state.failovers().requireNotPending(at(state, vm, epoch));
            return Failovers.set(
                    state,
                    vm,
                    state.failovers()
                            .entry(vm)
                            .withReport(
                                    damage == null ? null : new Failovers.Report(damage, epoch)));
        }
    }

    /**
     * Sets {@link Failovers.Entry#loss}.
     *
     * @param reports that of the entry, so that what held for a stopped VM cannot follow its start
     */
    record PromiseLoss(String vm, long epoch, long reports, @Nullable Long seconds)
            implements FailoverChange {
        @Override
        public int version() {
            return 3;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Failovers.Entry entry = state.failovers().entry(vm);
            return state.vms().get(vm) instanceof VmRecord record
                            && record.epoch() == epoch
                            && entry.reports() == reports
                    ? Failovers.set(state, vm, entry.withLoss(seconds))
                    : state;
        }
    }

    /**
     * Begins a failover at a user's request, or marks the one that is under way as requested.
     *
     * @param away whether the VM must not be given back to its node's own folder
     */
    record OrderFailover(String vm, long epoch, boolean away) implements FailoverChange {
        @Override
        public int version() {
            return 3;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            if (state.failovers().entry(vm).pending() instanceof Failovers.Pending now) {
                return advance(
                        state,
                        record,
                        new Failovers.Pending(
                                now.revoked(),
                                now.holders(),
                                now.keepers(),
                                now.assigned(),
                                now.declined(),
                                true),
                        null);
            }
            if (record.migration() != null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%1$s' is migrating; wait for it, or run 'queztl migrate --cancel %1$s'."
                                .formatted(record.name()));
            }
            List<String> own = List.of(record.node());
            return advance(
                    state,
                    record.placed(record.node(), epoch + 1, null),
                    new Failovers.Pending(
                            epoch + 1, own, away ? List.of() : own, false, List.of(), true),
                    null);
        }
    }

    /**
     * Gives a VM to a node. The leader commits this only when no earlier lease can be valid.
     *
     * @param reason why it has chosen that node
     */
    record AssignFailover(String vm, long epoch, String node, String reason)
            implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            Failovers.Pending pending = pending(state, record, false);
            if (state.roster().leaving().contains(state.member(node).name())) {
                throw changed(record);
            }
            return advance(
                    state,
                    record.placed(node, epoch + 1, null).because(new VmRecord.Reason(reason, true)),
                    new Failovers.Pending(
                            pending.revoked(),
                            pending.holders(),
                            pending.keepers(),
                            true,
                            pending.declined().contains(node) ? List.of() : pending.declined(),
                            pending.ordered()),
                    null);
        }
    }

    /**
     * Takes a VM back from the node that it was assigned to, which has had no lease for it.
     *
     * @param obstacle why that node has failed; null if it only lacks the VM's own folder, and may
     *     get the VM again
     */
    record DeclineFailover(String vm, long epoch, @Nullable String obstacle)
            implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            Failovers.Pending pending = pending(state, record, true);
            List<String> keepers = new ArrayList<>(pending.keepers());
            List<String> declined = new ArrayList<>(pending.declined());
            if (obstacle == null) {
                keepers.remove(record.node());
            } else {
                declined.add(record.node());
            }
            return advance(
                    state,
                    record.placed(record.node(), epoch + 1, null),
                    new Failovers.Pending(
                            pending.revoked(),
                            pending.holders(),
                            keepers,
                            false,
                            declined,
                            pending.ordered()),
                    obstacle);
        }
    }

    /** Ends a failover: the VM's node has its folder, and gets its lease from now on. */
    record CompleteFailover(String vm, long epoch) implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            pending(state, record, true);
            return advance(state, record, null, null);
        }
    }

    /** Drops the record of a VM whose node does not answer, at a user's request. */
    record AbandonVm(String vm, long epoch) implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = at(state, vm, epoch);
            ClusterState atRest =
                    advance(state, record.placed(record.node(), epoch, null), null, null);
            return new VmChange.RemoveVm(vm, record.node(), epoch).apply(atRest);
        }
    }

    /** Lets a node have one long lease, because its daemon is stopping. */
    record BeginGrace(String node) implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            // No later grace has the same id, since the index grows with each change.
            return state.withFailovers(
                    state.failovers().withGrace(state.member(node).name(), state.index() + 1));
        }
    }

    /** Ends a grace whose lease has been replaced; does nothing if the node has another. */
    record EndGrace(String node, long id) implements FailoverChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return Objects.equals(state.failovers().graces().get(node), id)
                    ? state.withFailovers(state.failovers().withGrace(node, null))
                    : state;
        }
    }

    private static VmRecord existing(ClusterState state, String vm) {
        VmRecord record = state.vms().get(vm);
        if (record == null) {
            throw new CommandException(ErrorCode.NOT_FOUND, "the VM has just been removed.");
        }
        return record;
    }

    private static VmRecord at(ClusterState state, String vm, long epoch) {
        VmRecord record = existing(state, vm);
        if (record.epoch() != epoch) {
            throw changed(record);
        }
        return record;
    }

    private static Failovers.Pending pending(ClusterState state, VmRecord vm, boolean assigned) {
        Failovers.Pending pending = state.failovers().entry(vm.id()).pending();
        if (pending == null || pending.assigned() != assigned) {
            throw changed(vm);
        }
        return pending;
    }

    private static ClusterState advance(
            ClusterState state,
            VmRecord vm,
            Failovers.@Nullable Pending pending,
            @Nullable String obstacle) {
        return Failovers.set(
                state.withVm(vm.id(), vm),
                vm.id(),
                state.failovers().entry(vm.id()).with(vm.epoch(), pending, obstacle));
    }

    private static CommandException changed(VmRecord vm) {
        return new CommandException(
                ErrorCode.CONFLICT, "VM '%s' has just changed; try again.".formatted(vm.name()));
    }
}
