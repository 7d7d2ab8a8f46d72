package io.queztl.daemon;

import io.prometheus.metrics.config.EscapingScheme;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.snapshots.Labels;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.node.HostUsage;
import io.queztl.node.Vms;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** {@code /metrics} for Prometheus, and what one VM takes of the host. */
final class Metrics {
    private final Vms vms = Vms.of(Home.current());

    private Metrics() {}

    static void addTo(Router router) {
        Metrics all = new Metrics();
        router.add("GET", "/metrics", all::answer);
        router.add("GET", "/v1/vms/{vm}/usage", all::usage);
    }

    private void usage(Exchange exchange, Map<String, String> path) throws Problem, IOException {
        String vm = path.getOrDefault("vm", "");
        Vms.Line line = vms.line(vm);
        if (line == null || line.pid() == null) {
            throw new Problem(409, "the VM '%s' does not run.".formatted(vm));
        }
        exchange.json(200, RecordJson.PLAIN.write(HostUsage.of(line.pid())));
    }

    private void answer(Exchange exchange, Map<String, String> path) throws IOException {
        MetricFamilies all = new MetricFamilies();
        Map<String, Integer> states = new TreeMap<>();
        for (Vms.Line vm : vms.list(true)) {
            states.merge(vm.state(), 1, Integer::sum);
            if (vm.pid() != null) {
                add(vm, vm.pid(), all);
            }
        }
        all.states(states);
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        PrometheusTextFormatWriter.create().write(text, all.snapshots(), EscapingScheme.DEFAULT);
        exchange.answer(200, PrometheusTextFormatWriter.CONTENT_TYPE, text.toByteArray());
    }

    private void add(Vms.Line vm, long pid, MetricFamilies all) {
        Labels labels = Labels.of("vm", vm.name(), "id", Objects.requireNonNullElse(vm.id(), ""));
        try {
            all.usage(
                    labels, HostUsage.of(pid), Objects.requireNonNullElse(vm.uptimeSeconds(), 0L));
            try (ControlClient client = vms.connect(vm.name())) {
                all.counters(labels, Operations.ask(client, new Operation.Statistics()));
                all.traffic(labels, Operations.ask(client, new Operation.Traffic()));
            }
        } catch (IOException | CommandException e) {
            // It has just ended, or was started by an earlier Queztl.
        }
    }
}
