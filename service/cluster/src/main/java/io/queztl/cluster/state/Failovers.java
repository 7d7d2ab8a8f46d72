package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The section of the state that holds what failover has to remember of nodes and VMs. Immutable.
 *
 * <pre>
 *   at rest ──RevokeLeases──▶ revoked ──AssignFailover──▶ assigned ──CompleteFailover──▶ at rest
 *                                ▲───────DeclineFailover─────┘
 * </pre>
 *
 * @param vms by id; the entries of removed VMs are void
 * @param graces the nodes whose daemon was stopped in order, each with the id of its grace
 */
public record Failovers(Map<String, Entry> vms, Map<String, Long> graces) {
    /** The section before its first change. */
    public static final Failovers NONE = new Failovers(Map.of(), Map.of());

    /**
     * What is known of one VM.
     *
     * @param since its epoch after the last step of a failover. Folders and processes with a lower
     *     one are outdated; migrations raise the VM's epoch without outdating them.
     * @param wanted whether it should be running, as its node last reported
     * @param reports how often {@code wanted} has been set
     * @param pending null unless a failover is under way
     * @param obstacle why it has not been started elsewhere yet
     * @param report the damage that its node has last reported
     * @param loss its node's promise that no checkpoint is older, in seconds: 0 if a failover loses
     *     nothing, and null if there is no promise
     */
    public record Entry(
            long since,
            boolean wanted,
            long reports,
            @Nullable Pending pending,
            @Nullable String obstacle,
            @Nullable Report report,
            @Nullable Long loss) {
        static final Entry FIRST = new Entry(0, false, 0, null, null, null, null);

        Entry wanted(boolean other) {
            return new Entry(since, other, reports + 1, null, null, report, other ? null : loss);
        }

        Entry with(
                long otherSince, @Nullable Pending otherPending, @Nullable String otherObstacle) {
            return new Entry(
                    otherSince, wanted, reports, otherPending, otherObstacle, report, loss);
        }

        Entry withReport(@Nullable Report other) {
            return new Entry(since, wanted, reports, pending, null, other, loss);
        }

        Entry withLoss(@Nullable Long other) {
            return new Entry(since, wanted, reports, pending, obstacle, report, other);
        }
    }

    /** The damage of a VM's folder. It holds only while the VM has that epoch. */
    public record Report(Damage damage, long epoch) {}

    /**
     * A failover that is under way. No node gets a lease for the VM meanwhile.
     *
     * @param revoked the epoch with which it began
     * @param holders the nodes that had a lease then: the VM's, and the target of its migration
     * @param keepers those of them that may still have its own folder, the best one first
     * @param assigned whether the node in the VM's record is preparing the folder
     * @param declined the nodes that have failed to do so
     * @param ordered whether a user has asked for it, so that it waits for no late node
     */
    public record Pending(
            long revoked,
            List<String> holders,
            List<String> keepers,
            boolean assigned,
            List<String> declined,
            boolean ordered) {
        /** Copies the lists. */
        public Pending {
            holders = List.copyOf(holders);
            keepers = List.copyOf(keepers);
            declined = List.copyOf(declined);
        }
    }

    /** Copies the maps. */
    public Failovers {
        vms = Map.copyOf(vms);
        graces = Map.copyOf(graces);
    }

    /** Returns what is known of a VM. */
    public Entry entry(String vm) {
        return vms.getOrDefault(vm, Entry.FIRST);
    }

    /** Returns the lowest epoch of a folder or process of a VM that is not outdated. */
    public long since(String vm) {
        return entry(vm).since();
    }

    /** Returns what is wrong with a VM's folder, as its node has reported; null if nothing is. */
    public @Nullable Damage damage(VmRecord vm) {
        return entry(vm.id()).report() instanceof Report report && report.epoch() == vm.epoch()
                ? report.damage()
                : null;
    }

    /** Returns whether a VM is between two nodes because of a failover. */
    public boolean isPending(String vm) {
        return entry(vm).pending() != null;
    }

    /** Returns whether the failover that assigned a VM with this epoch has gone no further. */
    public boolean isAssigned(String vm, long epoch) {
        return isPending(vm) && since(vm) == epoch;
    }

    /** Returns what a VM is waiting for, as a clause; null unless it is due to fail over. */
    public @Nullable String explain(VmRecord vm) {
        Entry entry = entry(vm.id());
        Pending pending = entry.pending();
        if (pending != null && pending.assigned()) {
            return "failing over to node '%s'".formatted(vm.node());
        }
        if (damage(vm) instanceof Damage damage) {
            String cause = damage.on(vm.node());
            if (!vm.placement().failsOver()) {
                return "unavailable, because %s; bring the folder back, or remove the VM"
                        .formatted(cause);
            }
            return entry.obstacle() == null
                    ? "about to fail over, because " + cause
                    : "waiting to fail over, because %s: %s".formatted(cause, entry.obstacle());
        }
        if (entry.obstacle() != null) {
            return "waiting to fail over: " + entry.obstacle();
        }
        return pending == null ? null : "failing over when its old lease has run out";
    }

    /**
     * Returns why a VM's failover waits for its user; null if it does not.
     *
     * @param shortfall see {@link Quorum#shortfall}
     */
    public @Nullable String mustWait(VmRecord vm, @Nullable String shortfall) {
        return shortfall == null
                        || entry(vm.id()).pending() instanceof Pending pending && pending.ordered()
                ? null
                : "%s; 'queztl cluster failover %s' accepts the loss"
                        .formatted(shortfall, vm.name());
    }

    /** Refuses a change of a VM that is failing over. */
    public void requireNotPending(VmRecord vm) {
        if (isPending(vm.id())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "VM '%1$s' is failing over; 'queztl inspect %1$s' shows its progress."
                            .formatted(vm.name()));
        }
    }

    /** Returns a state in which a VM has another entry, and no removed VM has one. */
    static ClusterState set(ClusterState state, String vm, Entry entry) {
        Map<String, Entry> vms = ClusterState.with(state.failovers().vms, vm, entry);
        vms.keySet().retainAll(state.vms().keySet());
        return state.withFailovers(new Failovers(vms, state.failovers().graces));
    }

    /** Returns a copy in which a node has a grace; null removes it. */
    Failovers withGrace(String node, @Nullable Long id) {
        return new Failovers(vms, ClusterState.with(graces, node, id));
    }
}
