package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.scheduler.Rebalancer;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Leadership;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.NodeLoads;
import io.queztl.cluster.view.Reasons;
import io.queztl.cluster.view.VmOwner;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** On the leader, runs the rounds of the {@link Rebalancer}, and its migrations one at a time. */
public final class RebalancePart implements ClusterPart {
    private final Cluster cluster;
    private Rebalancer.History history = Rebalancer.History.NONE;

    /** The term of the last round; 0 while this member does not rebalance. */
    private long term;

    private long lastRound;

    /** Creates the part of a member. */
    public RebalancePart(Cluster cluster) {
        this.cluster = cluster;
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        long present = activeTerm(state);
        if (present != term) {
            term = present;
            history = Rebalancer.History.NONE;
            lastRound = System.nanoTime();
        }
        long interval =
                TimeUnit.SECONDS.toNanos(
                        (long) state.settings().number(Setting.REBALANCE_INTERVAL));
        if (term != 0 && System.nanoTime() - lastRound >= interval) {
            try {
                round();
            } finally {
                lastRound = System.nanoTime();
            }
        }
    }

    private long activeTerm(ClusterState state) {
        return state.settings().isOn(Setting.REBALANCE)
                        && cluster.store().leadership() instanceof Leadership leader
                ? leader.term()
                : 0;
    }

    private void round() throws InterruptedException {
        ClusterState state = cluster.store().latest();
        List<VmOwner.Report> reports = new NodeLoads(cluster).reports(state.members().keySet());
        Set<String> running = new HashSet<>();
        reports.forEach(report -> running.addAll(report.running()));
        Rebalancer.Plan plan =
                Rebalancer.plan(
                        state,
                        reports.stream().map(VmOwner.Report::load).toList(),
                        running,
                        history);
        history = plan.history();
        for (Rebalancer.Move move : plan.moves()) {
            ClusterState now = cluster.store().latest();
            // An earlier migration of this round may have taken minutes.
            if (activeTerm(now) == term && move.vm().equals(now.vms().get(move.vm().id()))) {
                migrate(move);
            }
        }
    }

    private void migrate(Rebalancer.Move move) throws InterruptedException {
        VmRecord vm = move.vm();
        cluster.log()
                .accept(
                        "rebalancing: migrating VM '%s' from node '%s' to '%s'."
                                .formatted(vm.name(), vm.node(), move.target()));
        try {
            cluster.peers()
                    .service(vm.node(), MigrationSource.class)
                    .migrate(vm.id(), move.target(), MigrationOptions.DEFAULT, _ -> {});
            Reasons.record(
                    cluster.store(),
                    vm.id(),
                    move.target(),
                    new VmRecord.Reason(move.reason(), true));
        } catch (IOException | CommandException e) {
            cluster.log().warn("rebalancing: " + e.getMessage());
        }
    }

    @Override
    public void close() {}
}
