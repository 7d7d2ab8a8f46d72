package io.queztl.daemon;

import io.prometheus.metrics.config.EscapingScheme;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.snapshots.Labels;
import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.json.RecordJson;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** {@code /metrics} for Prometheus, and the host resources that one VM uses. */
final class Metrics {
    private final Node node;

    private Metrics(Node node) {
        this.node = node;
    }

    static void addTo(Router router, Node node) {
        Metrics all = new Metrics(node);
        router.add("GET", "/metrics", all::scrape);
        router.add("GET", "/v1/vms/{vm}/usage", all::usage);
    }

    private void usage(Exchange exchange) throws Problem, IOException {
        VmInfo vm = node.find(exchange.path("vm"));
        if (vm == null || vm.pid() == null) {
            throw new Problem(409, "VM '%s' is not running.".formatted(exchange.path("vm")));
        }
        exchange.json(200, RecordJson.PLAIN.write(HostUsage.of(vm.pid())));
    }

    private void scrape(Exchange exchange) throws IOException {
        MetricFamilies all = new MetricFamilies();
        Map<String, Integer> states = new TreeMap<>();
        for (VmInfo vm : node.list(true)) {
            states.merge(vm.state(), 1, Integer::sum);
            if (vm.pid() != null) {
                add(vm, vm.pid(), all);
            }
        }
        all.states(states);
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        PrometheusTextFormatWriter.create().write(text, all.snapshots(), EscapingScheme.DEFAULT);
        exchange.respond(200, PrometheusTextFormatWriter.CONTENT_TYPE, text.toByteArray());
    }

    private void add(VmInfo vm, long pid, MetricFamilies all) {
        Labels labels = Labels.of("vm", vm.name(), "id", Objects.requireNonNullElse(vm.id(), ""));
        try {
            all.usage(
                    labels, HostUsage.of(pid), Objects.requireNonNullElse(vm.uptimeSeconds(), 0L));
            all.counters(labels, node.call(vm.name(), new Operation.Statistics()));
            all.traffic(labels, node.call(vm.name(), new Operation.Traffic()));
        } catch (IOException | CommandException e) {
            // The VM has just ended, or an older Queztl started it and lacks an operation.
        }
    }
}
