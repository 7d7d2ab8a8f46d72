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
        GaugeSnapshot.Builder states = gauge("queztl_group_state", "1 for the state of the group");
        GaugeSnapshot.Builder members = gauge("queztl_group_members", "Members by phase");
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
        value(
                "queztl_group_desired_members",
                "Members that the autoscaler wants",
                GroupInfo::desired);
        value("queztl_group_min_members", "The fewest members", group -> group.policy().min());
        value("queztl_group_max_members", "The most members", group -> group.policy().max());
        value("queztl_group_revision", "The latest revision", GroupInfo::revision);
        value(
                "queztl_group_failures",
                "Failed members since the group was last healthy",
                GroupInfo::failures);
        value("queztl_group_cpu_percent", "Average CPU use of the members", GroupInfo::cpuPercent);
        value(
                "queztl_group_cpu_target_percent",
                "CPU use that the autoscaler aims at",
                group -> group.policy().cpuTarget());
    }

    private void value(String name, String help, Function<GroupInfo, @Nullable Number> value) {
        GaugeSnapshot.Builder gauge = gauge(name, help);
        for (GroupInfo group : groups) {
            if (value.apply(group) instanceof Number known) {
                gauge.dataPoint(point(Labels.of("group", group.name()), known));
            }
        }
        all.add(gauge.build());
    }
}
