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
        value(Metric.CLUSTER_MEMBERS, status.nodes().size());
        value(Metric.CLUSTER_QUORUM, status.quorum() ? 1 : 0);
        value(Metric.CLUSTER_MIGRATING_VMS, migrating);
        all.add(
                counter(Metric.CLUSTER_MIGRATIONS)
                        .dataPoint(total(Labels.EMPTY, (double) migrated))
                        .build());
    }

    private void addFailovers(int waiting, long completed) {
        value(Metric.CLUSTER_FAILING_OVER_VMS, waiting);
        all.add(
                counter(Metric.CLUSTER_FAILOVERS)
                        .dataPoint(total(Labels.EMPTY, (double) completed))
                        .build());
    }

    private void addNodes() {
        flag(Metric.NODE_UP, NodeInfo::reachable);
        flag(Metric.NODE_LEADER, node -> node.name().equals(status.leader()));
        flag(Metric.NODE_DRAINED, NodeInfo::drained);
        size(Metric.NODE_CPUS, NodeInfo::cpus);
        size(Metric.NODE_VCPUS, NodeInfo::usedCpus);
        size(Metric.NODE_MEMORY_BYTES, NodeInfo::memoryBytes);
        size(Metric.NODE_FREE_MEMORY_BYTES, NodeInfo::freeMemoryBytes);
    }

    private void value(Metric metric, int value) {
        all.add(gauge(metric).dataPoint(point(Labels.EMPTY, value)).build());
    }

    private void flag(Metric metric, Predicate<NodeInfo> test) {
        perNode(gauge(metric), status.nodes(), node -> test.test(node) ? 1 : 0);
    }

    /** The sizes of a silent node are unknown, not zero. */
    private void size(Metric metric, ToLongFunction<NodeInfo> size) {
        List<NodeInfo> reachable = status.nodes().stream().filter(NodeInfo::reachable).toList();
        perNode(gauge(metric), reachable, size);
    }

    private void perNode(
            GaugeSnapshot.Builder gauge, List<NodeInfo> nodes, ToLongFunction<NodeInfo> value) {
        for (NodeInfo node : nodes) {
            gauge.dataPoint(point(Labels.of("node", node.name()), value.applyAsLong(node)));
        }
        all.add(gauge.build());
    }
}
