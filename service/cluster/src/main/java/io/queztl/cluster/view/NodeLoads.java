package io.queztl.cluster.view;

import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Collects the input of the {@link Scheduler} from the members. */
public final class NodeLoads {
    private final Cluster cluster;

    /** Creates the collector of a member. */
    public NodeLoads(Cluster cluster) {
        this.cluster = cluster;
    }

    /**
     * Returns the loads of the members that answer, this one first. They count running VMs, starts
     * in flight and incoming migrations.
     */
    public List<NodeLoad> gather() throws InterruptedException {
        return reports(cluster.store().current().members().keySet()).stream()
                .map(VmOwner.Report::load)
                .toList();
    }

    /** Returns the reports of those of some members that answer, this one first. */
    public List<VmOwner.Report> reports(Collection<String> nodes) throws InterruptedException {
        ClusterState state = cluster.store().current();
        List<VmOwner.Report> reports = new ArrayList<>();
        Survey.ask(cluster, nodes, node -> cluster.peers().service(node, VmOwner.class).report())
                .forEach((node, report) -> {
                    Member member = state.members().get(node);
                    NodeLoad load =
                            report.load()
                                    .withDrained(
                                            member == null
                                                    || member.drained()
                                                    || report.load().drained()
                                                    || cluster.health().apply(node)
                                                                    instanceof NodeHealth health
                                                            && health.problem() != null);
                    reports.add(
                            node.equals(cluster.self()) ? 0 : reports.size(),
                            new VmOwner.Report(
                                    load, report.starting(), report.running(), report.cpuModel()));
                });
        return reports;
    }
}
