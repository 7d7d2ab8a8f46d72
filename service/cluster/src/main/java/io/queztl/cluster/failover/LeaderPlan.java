package io.queztl.cluster.failover;

import io.queztl.cluster.scheduler.Decision;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The leader's decisions about failovers. The caller reads a state, asks what is {@link #due}, has
 * a majority confirm its term, and only then takes the {@link #steps} for that same state. Not
 * thread-safe.
 */
final class LeaderPlan {
    /** How long a VM rests after a step that did not move it. */
    private static final long RETRY = 2 * LeaseTimes.SECOND;

    /** How often a changed obstacle is recorded; its figures change all the time. */
    private static final long EXPLAIN = 30 * LeaseTimes.SECOND;

    private static final String NO_COPY = "no node that answers has a copy of it";

    /** What the leader does for one VM. */
    sealed interface Step {}

    record Commit(VmRecord vm, FailoverChange change) implements Step {}

    /** Has the target of a migration whose source is silent commit or abort it. */
    record Conclude(VmRecord vm, VmRecord.Migration migration) implements Step {}

    /**
     * Has the source of a migration whose target is silent cancel it.
     *
     * @param otherwise what to commit if the guest may already have run at the target
     */
    record Cancel(VmRecord vm, FailoverChange otherwise) implements Step {}

    private final LeaseTable table;
    private final LeaseTimes times;
    private final Function<VmRecord, Workload> workloads;

    // By the VM's id, the time until which each of these waits.
    private final Map<String, Long> resting = new HashMap<>();
    private final Map<String, Long> explained = new HashMap<>();

    /** When this daemon first led the cluster. */
    private @Nullable Long firstLed;

    LeaderPlan(LeaseTable table, LeaseTimes times, Function<VmRecord, Workload> workloads) {
        this.table = table;
        this.times = times;
        this.workloads = workloads;
    }

    /** Returns the VMs that need a step. */
    List<VmRecord> due(Coverage coverage, long now) {
        firstLed = firstLed == null ? now : firstLed;
        table.retain(coverage);
        resting.values().removeIf(until -> now - until >= 0);
        explained.values().removeIf(until -> now - until >= 0);
        return coverage.vms().stream()
                .filter(vm -> isDue(coverage.state(), vm, now) && !resting.containsKey(vm.id()))
                .toList();
    }

    private boolean isDue(ClusterState state, VmRecord vm, long now) {
        Failovers.Entry entry = state.failovers().entry(vm.id());
        if (entry.pending() instanceof Failovers.Pending pending) {
            return pending.assigned()
                    ? table.isSilent(state, vm.node(), now)
                    : table.hasExpired(state, vm.id(), pending, now);
        }
        boolean silent = !silentNodes(state, vm, now).isEmpty();
        return silent && (entry.wanted() || vm.migration() != null)
                || state.failovers().damage(vm) != null
                || entry.obstacle() != null;
    }

    private List<String> silentNodes(ClusterState state, VmRecord vm, long now) {
        return Coverage.nodesOf(vm).stream()
                .filter(node -> table.isSilent(state, node, now))
                .toList();
    }

    /**
     * Returns the steps for VMs that are due.
     *
     * @param loads of the members that answer
     * @param unheard the members that none of these has heard from since its daemon started
     */
    List<Step> steps(
            ClusterState state,
            List<VmRecord> due,
            List<NodeLoad> loads,
            Set<String> unheard,
            long now) {
        double waited =
                (double) (now - Objects.requireNonNullElse(firstLed, now)) / LeaseTimes.SECOND;
        Set<String> late =
                waited < state.settings().number(Setting.COLD_START_WAIT) ? unheard : Set.of();
        NodeChoice choice = new NodeChoice(state, loads, workloads);
        List<Step> steps = new ArrayList<>();
        for (VmRecord vm : due) {
            Failovers.Pending pending = state.failovers().entry(vm.id()).pending();
            Step step =
                    pending == null
                            ? begin(state, vm, choice, late, now)
                            : proceed(state, vm, pending, choice, late, now);
            if (step != null) {
                steps.add(step);
            }
        }
        return steps;
    }

    private @Nullable Step begin(
            ClusterState state, VmRecord vm, NodeChoice choice, Set<String> late, long now) {
        List<String> silent = silentNodes(state, vm, now);
        VmRecord.Migration migration = vm.migration();
        Damage damage = migration == null ? state.failovers().damage(vm) : null;
        if (damage == null
                && (silent.isEmpty()
                        || migration == null && !state.failovers().entry(vm.id()).wanted())) {
            return explain(state, vm, null, now);
        }
        FailoverChange revoke =
                new FailoverChange.RevokeLeases(
                        vm.id(), vm.epoch(), migration == null ? null : migration.id());
        if (migration != null && silent.size() == 1) {
            resting.put(vm.id(), now + RETRY);
            return silent.contains(vm.node())
                    ? new Conclude(vm, migration)
                    : new Cancel(vm, revoke);
        }
        String reason = lateNode(vm, silent, late);
        reason = reason != null ? reason : choice.shortfall(vm);
        // A folder that has gone back in time has nothing that its checkpoint lacks.
        reason = reason != null || damage == Damage.OUTDATED ? reason : excessLoss(state, vm);
        if (reason != null) {
            return explain(state, vm, reason, now);
        }
        // While no other node can take it, the VM stays paused, and resumes if its node returns.
        Decision decision =
                silent.isEmpty() ? choice.afresh(vm, silent) : choice.elsewhere(vm, silent);
        return decision == null || decision.node() == null
                ? explain(state, vm, decision == null ? NO_COPY : decision.reason(), now)
                : new Commit(vm, revoke);
    }

    private static @Nullable String lateNode(VmRecord vm, List<String> nodes, Set<String> late) {
        return nodes.stream()
                .filter(late::contains)
                .findFirst()
                .map(node ->
                        "the cluster has just started, and node '%s' may still be booting; 'queztl cluster failover %s' does not wait for it"
                                .formatted(node, vm.name()))
                .orElse(null);
    }

    /** The guest may have written until its lease ran out, after its node's last promise. */
    private @Nullable String excessLoss(ClusterState state, VmRecord vm) {
        double bound = state.settings().number(Setting.FAILOVER_MAX_LOSS);
        Long promise = state.failovers().entry(vm.id()).loss();
        long lease = Math.ceilDiv(times.length(state, vm.node()), LeaseTimes.SECOND);
        if (Double.isInfinite(bound)
                || state.checkpoints().quorum(vm.id()) instanceof Quorum quorum
                        && quorum.isLossless()
                || promise != null && (promise == 0 || promise + lease <= bound)) {
            return null;
        }
        return "%s, and failover-max-loss is %d; 'queztl cluster failover %s' accepts the loss"
                .formatted(
                        promise == null
                                ? "the age of its checkpoint is not known"
                                : "it may lose the writes of %d s".formatted(promise + lease),
                        (long) bound,
                        vm.name());
    }

    private @Nullable Step proceed(
            ClusterState state,
            VmRecord vm,
            Failovers.Pending pending,
            NodeChoice choice,
            Set<String> late,
            long now) {
        if (pending.assigned()) {
            String obstacle = "node '%s' has stopped answering".formatted(vm.node());
            return new Commit(
                    vm, new FailoverChange.DeclineFailover(vm.id(), vm.epoch(), obstacle));
        }
        Decision decision = choice.assign(vm, pending);
        if (decision == null || decision.node() == null) {
            return explain(state, vm, decision == null ? NO_COPY : decision.reason(), now);
        }
        if (!pending.ordered()
                && !pending.keepers().contains(decision.node())
                && lateNode(vm, pending.keepers(), late) instanceof String reason) {
            return explain(state, vm, reason, now);
        }
        if (!pending.keepers().contains(decision.node())
                && choice.shortfall(vm) instanceof String reason) {
            return explain(state, vm, reason, now);
        }
        if (!pending.declined().isEmpty()) {
            resting.put(vm.id(), now + 2 * RETRY);
        }
        String from = pending.holders().getLast();
        String reason =
                pending.keepers().contains(decision.node())
                        ? "restarted after a failure, because this node has its disks"
                        : "failed over from %s; %s".formatted(from, decision.reason());
        return new Commit(
                vm,
                new FailoverChange.AssignFailover(vm.id(), vm.epoch(), decision.node(), reason));
    }

    private @Nullable Step explain(
            ClusterState state, VmRecord vm, @Nullable String obstacle, long now) {
        resting.put(vm.id(), now + RETRY);
        String recorded = state.failovers().entry(vm.id()).obstacle();
        if (Objects.equals(recorded, obstacle)
                || recorded != null && obstacle != null && explained.containsKey(vm.id())) {
            return null;
        }
        explained.put(vm.id(), now + EXPLAIN);
        return new Commit(vm, new FailoverChange.ExplainFailover(vm.id(), vm.epoch(), obstacle));
    }
}
