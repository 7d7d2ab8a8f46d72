package io.queztl.daemon;

import io.prometheus.metrics.config.EscapingScheme;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.queztl.api.CheckpointInfo;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.access.Role;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** {@code /metrics} for Prometheus, and the host resources that one VM uses. */
final class Metrics {
    /** How many VMs are queried at a time. */
    private static final int PARALLEL = 16;

    private final Node node;
    private final Home home;
    private final DaemonPart part;

    private Metrics(Node node, Home home, DaemonPart part) {
        this.node = node;
        this.home = home;
        this.part = part;
    }

    static void addTo(Router router, Node node, Home home, DaemonPart part) {
        Metrics all = new Metrics(node, home, part);
        router.add(Role.VIEWER, "GET", "/metrics", all::scrape);
        router.add(Role.VIEWER, "GET", "/v1/vms/{vm}/usage", all::usage);
    }

    private void usage(Exchange exchange) throws Problem, IOException {
        VmInfo vm = node.find(exchange.path("vm"));
        if (vm == null || !vm.active()) {
            throw new Problem(409, "VM '%s' is not running.".formatted(exchange.path("vm")));
        }
        exchange.json(200, RecordJson.PLAIN.write(node.usage(exchange.path("vm"))));
    }

    private void scrape(Exchange exchange) throws IOException, InterruptedException {
        MetricFamilies families = new MetricFamilies();
        Map<Labels, Integer> states = new TreeMap<>();
        try (ExecutorService queries =
                Executors.newFixedThreadPool(PARALLEL, Thread.ofVirtual().factory())) {
            for (VmInfo vm : node.list(true)) {
                states.merge(withNode(Labels.of("state", vm.state()), vm), 1, Integer::sum);
                if (vm.checkpoint() instanceof CheckpointInfo checkpoint) {
                    families.checkpoint(labels(vm), checkpoint);
                }
                if (vm.pid() != null) {
                    queries.execute(() -> add(vm, families));
                }
            }
        }
        families.states(states);
        List<MetricSnapshot> all = new ArrayList<>(families.snapshots().stream().toList());
        all.addAll(StorageMetrics.of(home, node.backups().schedules(true)));
        ClusterStatus cluster = node.cluster().status();
        if (cluster != null) {
            all.addAll(ClusterMetrics.of(cluster, part));
            // Without a quorum, the list would keep the scrape waiting.
            if (cluster.quorum()) {
                all.addAll(GroupMetrics.of(node.groups().list()));
            }
        }
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        PrometheusTextFormatWriter.create()
                .write(text, new MetricSnapshots(all), EscapingScheme.DEFAULT);
        exchange.respond(200, PrometheusTextFormatWriter.CONTENT_TYPE, text.toByteArray());
    }

    private static Labels withNode(Labels labels, VmInfo vm) {
        return vm.node() == null ? labels : labels.add("node", vm.node());
    }

    private static Labels labels(VmInfo vm) {
        return withNode(
                Labels.of("vm", vm.name(), "id", Objects.requireNonNullElse(vm.id(), "")), vm);
    }

    private void add(VmInfo vm, MetricFamilies all) {
        Labels labels = labels(vm);
        try {
            long uptime = Objects.requireNonNullElse(vm.uptimeSeconds(), 0L);
            all.usage(labels, node.usage(vm.key()), uptime);
            all.counters(labels, node.call(vm.key(), new Operation.Statistics()));
            all.traffic(labels, node.call(vm.key(), new Operation.Traffic()));
        } catch (CommandException e) {
            // The VM has just ended.
        }
    }
}
