package io.queztl.daemon;

import static io.queztl.daemon.MetricFamilies.gauge;
import static io.queztl.daemon.MetricFamilies.point;

import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.queztl.api.cluster.GroupInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The metric families of groups. Dashboards depend on their names. */
final class GroupMetrics {
    private static final List<String> PHASES = List.of("starting", "serving", "draining");
    private static final List<String> STATES =
            List.of(
                    GroupInfo.READY,
                    GroupInfo.SCALING,
                    GroupInfo.DEGRADED,
                    GroupInfo.UPDATING,
                    GroupInfo.HALTED,
                    GroupInfo.REMOVING);

    private final List<GroupInfo> groups;
    private final List<MetricSnapshot> all = new ArrayList<>();

    private GroupMetrics(List<GroupInfo> groups) {
        this.groups = groups;
    }

    static List<MetricSnapshot> of(List<GroupInfo> groups) {
        GroupMetrics metrics = new GroupMetrics(groups);
        metrics.addStates();
        metrics.addValues();
        return metrics.all;
    }

    private void addStates() {
        GaugeSnapshot.Builder states = gauge(Metric.GROUP_STATE);
        GaugeSnapshot.Builder members = gauge(Metric.GROUP_MEMBERS);
        for (GroupInfo group : groups) {
            Labels labels = Labels.of("group", group.name());
            for (String state : STATES) {
                states.dataPoint(
                        point(labels.add("state", state), state.equals(group.state()) ? 1 : 0));
            }
            for (String phase : PHASES) {
                long count =
                        group.members().stream().filter(each -> each.phase().equals(phase)).count();
                members.dataPoint(point(labels.add("phase", phase), count));
            }
        }
        all.add(states.build());
        all.add(members.build());
    }

    private void addValues() {
        value(Metric.GROUP_DESIRED_MEMBERS, GroupInfo::desired);
        value(Metric.GROUP_MIN_MEMBERS, group -> group.policy().min());
        value(Metric.GROUP_MAX_MEMBERS, group -> group.policy().max());
        value(Metric.GROUP_REVISION, GroupInfo::revision);
        value(Metric.GROUP_FAILURES, GroupInfo::failures);
        value(Metric.GROUP_CPU_PERCENT, GroupInfo::cpuPercent);
        value(Metric.GROUP_CPU_TARGET_PERCENT, group -> group.policy().cpuTarget());
    }

    private void value(Metric metric, Function<GroupInfo, @Nullable Number> value) {
        GaugeSnapshot.Builder gauge = gauge(metric);
        for (GroupInfo group : groups) {
            if (value.apply(group) instanceof Number known) {
                gauge.dataPoint(point(Labels.of("group", group.name()), known));
            }
        }
        all.add(gauge.build());
    }
}
