package io.queztl.daemon;

import static io.queztl.daemon.MetricFamilies.counter;
import static io.queztl.daemon.MetricFamilies.gauge;
import static io.queztl.daemon.MetricFamilies.point;
import static io.queztl.daemon.MetricFamilies.total;

import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** The metric families of a cluster, as one member sees it. Dashboards depend on their names. */
final class ClusterMetrics {
    private final ClusterStatus status;
    private final List<MetricSnapshot> all = new ArrayList<>();

    private ClusterMetrics(ClusterStatus status) {
        this.status = status;
    }

    /** Returns the families. */
    static List<MetricSnapshot> of(ClusterStatus status, DaemonPart part) {
        ClusterMetrics metrics = new ClusterMetrics(status);
        metrics.addCluster(part.migrations().size(), part.migrated());
        metrics.addFailovers(part.failingOver(), part.failedOver());
        metrics.addNodes();
        return metrics.all;
    }

    private void addCluster(int migrating, long migrated) {
        value("queztl_cluster_members", "Nodes of the cluster", status.nodes().size());
        value("queztl_cluster_quorum", "1 if changes are possible", status.quorum() ? 1 : 0);
        value("queztl_cluster_migrating_vms", "Migrations in progress", migrating);
        all.add(
                counter("queztl_cluster_migrations", "Completed migrations between nodes")
                        .dataPoint(total(Labels.EMPTY, (double) migrated))
                        .build());
    }

    private void addFailovers(int waiting, long completed) {
        value(
                "queztl_cluster_failing_over_vms",
                "VMs that are failing over, or waiting to",
                waiting);
        all.add(
                counter("queztl_cluster_failovers", "Completed failovers")
                        .dataPoint(total(Labels.EMPTY, (double) completed))
                        .build());
    }

    private void addNodes() {
        flag("queztl_node_up", "1 if the node answers", NodeInfo::reachable);
        flag("queztl_node_leader", "1 for the leader", node -> node.name().equals(status.leader()));
        flag("queztl_node_drained", "1 if the node gets no new VMs", NodeInfo::drained);
        size("queztl_node_cpus", "CPUs of the host", NodeInfo::cpus);
        size("queztl_node_vcpus", "vCPUs of the running VMs", NodeInfo::usedCpus);
        size("queztl_node_memory_bytes", "Memory of the host", NodeInfo::memoryBytes);
        size("queztl_node_free_memory_bytes", "Memory for new VMs", NodeInfo::freeMemoryBytes);
    }

    private void value(String name, String help, int value) {
        all.add(gauge(name, help).dataPoint(point(Labels.EMPTY, value)).build());
    }

    private void flag(String name, String help, Predicate<NodeInfo> test) {
        perNode(gauge(name, help), status.nodes(), node -> test.test(node) ? 1 : 0);
    }

    /** The sizes of a silent node are unknown, not zero. */
    private void size(String name, String help, ToLongFunction<NodeInfo> size) {
        List<NodeInfo> reachable = status.nodes().stream().filter(NodeInfo::reachable).toList();
        perNode(gauge(name, help), reachable, size);
    }

    private void perNode(
            GaugeSnapshot.Builder gauge, List<NodeInfo> nodes, ToLongFunction<NodeInfo> value) {
        for (NodeInfo node : nodes) {
            gauge.dataPoint(point(Labels.of("node", node.name()), value.applyAsLong(node)));
        }
        all.add(gauge.build());
    }
}
