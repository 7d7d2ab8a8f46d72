package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.queztl.base.json.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The dashboard for Grafana asks for metrics that there are. */
class DashboardTest {
    private static final Path FILE = Path.of("../../docs/use/grafana.json");
    private static final Pattern METRIC = Pattern.compile("\\bqueztl_[a-z_]+");
    private static final Pattern LABELS = Pattern.compile("\\bby \\(([a-z, ]+)\\)");

    private static void queries(Object json, List<String> found) {
        if (json instanceof Map<?, ?> members) {
            members.forEach((name, value) -> {
                if (value instanceof String text && (name.equals("expr") || name.equals("query"))) {
                    found.add(text);
                } else if (value != null) {
                    queries(value, found);
                }
            });
        } else if (json instanceof List<?> all) {
            all.forEach(each -> queries(each, found));
        }
    }

    @Test
    void queries_askForWhatThereIs() throws Exception {
        Set<String> names = new HashSet<>();
        for (MetricSnapshot each : new MetricFamilies().snapshots()) {
            String name = each.getMetadata().getPrometheusName();
            names.addAll(
                    switch (each) {
                        case CounterSnapshot _ -> List.of(name + "_total");
                        case HistogramSnapshot _ ->
                                List.of(name + "_bucket", name + "_count", name + "_sum");
                        default -> List.of(name);
                    });
        }
        List<String> queries = new ArrayList<>();
        queries(Objects.requireNonNull(Json.parse(Files.readString(FILE))), queries);
        Set<String> asked = new HashSet<>();
        Set<String> labels = new HashSet<>();
        for (String query : queries) {
            METRIC.matcher(query).results().map(MatchResult::group).forEach(asked::add);
            LABELS.matcher(query)
                    .results()
                    .forEach(r -> labels.addAll(List.of(r.group(1).split(", "))));
        }
        assertThat(asked).isNotEmpty().isSubsetOf(names);
        assertThat(queries)
                .as("rates are taken of counters only")
                .noneMatch(query -> query.matches(".*rate\\((?!\\w+_(total|count|bucket)\\{).*"));
        assertThat(labels)
                .isNotEmpty()
                .isSubsetOf("vm", "id", "state", "device", "operation", "section", "name", "le");
    }
}
