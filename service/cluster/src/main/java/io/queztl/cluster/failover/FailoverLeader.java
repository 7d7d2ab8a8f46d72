package io.queztl.cluster.failover;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.migration.Migration;
import io.queztl.cluster.migration.MigrationSource;
import io.queztl.cluster.migration.MigrationTarget;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Leadership;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.NodeLoads;
import io.queztl.cluster.view.VmRecords;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The leader's duty: grants leases, and takes the steps of the {@link LeaderPlan}. */
final class FailoverLeader implements LeaseService {
    /** The assignment that follows a revocation at once uses the same loads. */
    private static final long FRESH_LOADS = LeaseTimes.SECOND;

    private final Cluster cluster;
    private final Supplier<Coverage> current;
    private final LeaseTimes times;
    private final LeaseTable table;
    private final LeaderPlan plan;

    /** The VMs for which a step is under way. */
    private final Set<String> busy = ConcurrentHashMap.newKeySet();

    private List<NodeLoad> loads = List.of();
    private long gathered = System.nanoTime() - FRESH_LOADS;

    FailoverLeader(Cluster cluster, Supplier<Coverage> current) {
        this.cluster = cluster;
        this.current = current;
        times = LeaseTimes.scaled(cluster.timeScale());
        table = new LeaseTable(times);
        plan = new LeaderPlan(table, times, this::workload);
    }

    private Workload workload(VmRecord vm) {
        return VmRecords.definition(vm, cluster.home()) instanceof VmDefinition definition
                ? Workload.of(vm).withDemand(Demand.of(definition.spec()))
                : Workload.of(vm);
    }

    /** Returns the term in which this member leads, or 0, and notes it in the table. */
    long observe() {
        synchronized (table) {
            long term = cluster.store().leadership() instanceof Leadership now ? now.term() : 0;
            table.observe(term, System.nanoTime());
            return term;
        }
    }

    @Override
    public @Nullable Granted renew(String node, boolean stopping) throws InterruptedException {
        long term = observe();
        if (term == 0) {
            return null;
        }
        table.asked(node, System.nanoTime());
        return cluster.store().confirmTerm() == term
                ? current.get().grant(node, stopping, times)
                : null;
    }

    @Override
    public @Nullable Granted relay(String node, boolean stopping) throws InterruptedException {
        return cluster.store().expectedLeader() instanceof String leader && !leader.equals(node)
                ? cluster.peers()
                        .service(leader, LeaseService.class, cluster.scaled(LeaseRenewer.CALL))
                        .renew(node, stopping)
                : null;
    }

    /** Takes the steps that are due, if this member leads. One thread calls this. */
    void lead() throws InterruptedException {
        long term = observe();
        if (term == 0) {
            return;
        }
        Coverage coverage = current.get();
        List<VmRecord> due =
                plan.due(coverage, System.nanoTime()).stream()
                        .filter(vm -> !busy.contains(vm.id()))
                        .toList();
        if (due.isEmpty() || cluster.store().confirmTerm() != term) {
            return;
        }
        if (System.nanoTime() - gathered >= FRESH_LOADS) {
            loads = new NodeLoads(cluster).gather();
            gathered = System.nanoTime();
        }
        if (observe() != term) {
            return;
        }
        for (LeaderPlan.Step step :
                plan.steps(
                        coverage.state(),
                        due,
                        loads,
                        unheard(coverage.state()),
                        System.nanoTime())) {
            switch (step) {
                case LeaderPlan.Commit(VmRecord vm, FailoverChange change) -> commit(vm, change);
                case LeaderPlan.Conclude(VmRecord vm, VmRecord.Migration migration) ->
                        inBackground(vm, () -> conclude(vm, migration));
                case LeaderPlan.Cancel(VmRecord vm, FailoverChange otherwise) ->
                        inBackground(vm, () -> cancel(vm, otherwise));
            }
        }
    }

    private Set<String> unheard(ClusterState state) {
        Set<String> unheard = new HashSet<>(state.members().keySet());
        for (String node : state.members().keySet()) {
            if (cluster.health().apply(node) instanceof NodeHealth health) {
                unheard.retainAll(health.unheard());
            }
        }
        return unheard;
    }

    private void commit(VmRecord vm, FailoverChange change) throws InterruptedException {
        try {
            ClusterState state = cluster.store().commit(change);
            if (state.vms().get(vm.id()) instanceof VmRecord now
                    && state.failovers().explain(now) instanceof String progress) {
                cluster.log().accept("VM '%s' is %s.".formatted(vm.name(), progress));
            }
        } catch (CommandException e) {
            if (e.code() == ErrorCode.UNAVAILABLE) {
                throw e;
            }
            Log.debug(FailoverLeader.class, "a step for a VM that has changed", e);
        }
    }

    private void conclude(VmRecord vm, VmRecord.Migration migration)
            throws IOException, InterruptedException {
        cluster.peers()
                .service(migration.target(), MigrationTarget.class)
                .conclude(
                        new Migration(
                                migration.id(),
                                vm.id(),
                                vm.node(),
                                migration.target(),
                                migration.epoch()));
    }

    private void cancel(VmRecord vm, FailoverChange otherwise) throws InterruptedException {
        try {
            cluster.peers().service(vm.node(), MigrationSource.class).cancel(vm.id(), false);
        } catch (IOException | CommandException e) {
            // The paused source cannot resume: the target may have written to a shared disk.
            commit(vm, otherwise);
        }
    }

    private void inBackground(VmRecord vm, Task task) {
        Task.start(
                busy,
                vm.id(),
                task,
                e ->
                        Log.warn(
                                FailoverLeader.class,
                                "cannot end the migration of VM '%s'".formatted(vm.name()),
                                e,
                                "its failover waits for the next attempt"));
    }
}
