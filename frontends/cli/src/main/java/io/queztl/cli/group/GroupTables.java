package io.queztl.cli.group;

import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The text of {@code queztl group ls} and {@code inspect}. */
final class GroupTables {
    private static final String GROUP = "%-16s %-9s %-8s %-8s %-9s %-24s %s";
    private static final String MEMBER = "%-20s %-14s %-9s %-9s %-5s %s";

    private GroupTables() {}

    static String heading() {
        return GROUP.formatted("NAME", "STATE", "MEMBERS", "BOUNDS", "CPU", "IMAGE", "PORTS");
    }

    static String row(GroupInfo group) {
        GroupPolicy policy = group.policy();
        return GROUP.formatted(
                        group.name(),
                        group.state(),
                        group.serving() + "/" + group.desired(),
                        policy.min() + "-" + policy.max(),
                        percent(group.cpuPercent()) + "/" + policy.cpuTarget() + "%",
                        group.image(),
                        String.join(", ", group.ports()))
                .stripTrailing();
    }

    static List<String> details(GroupInfo group) {
        GroupPolicy policy = group.policy();
        List<String> lines = new ArrayList<>(List.of(heading(), row(group), ""));
        lines.add(
                "revision %d; shrinks after %d s; start timeout %d s; drain timeout %d s"
                        .formatted(
                                group.revision(),
                                policy.shrinkAfterSeconds(),
                                policy.startTimeoutSeconds(),
                                policy.drainTimeoutSeconds()));
        new TreeMap<>(group.addresses())
                .forEach((network, address) ->
                        lines.add("address in network '%s': %s".formatted(network, address)));
        if (group.problem() != null) {
            lines.add("problem: " + group.problem());
        }
        lines.add("");
        lines.add(
                MEMBER.formatted("MEMBER", "NODE", "REVISION", "PHASE", "CPU", "").stripTrailing());
        for (GroupInfo.Instance member : group.members()) {
            lines.add(
                    MEMBER.formatted(
                                    member.name(),
                                    member.node(),
                                    String.valueOf(member.revision()),
                                    member.phase(),
                                    percent(member.cpuPercent()),
                                    Objects.requireNonNullElse(member.detail(), ""))
                            .stripTrailing());
        }
        if (!group.events().isEmpty()) {
            lines.add("");
        }
        for (GroupEvent event : group.events()) {
            lines.add(
                    "%s  %-7s  %s"
                            .formatted(
                                    event.time().replaceFirst("[.][0-9]+", ""),
                                    event.event(),
                                    event.message()));
        }
        return lines;
    }

    private static String percent(@Nullable Double value) {
        return value == null ? "-" : Math.round(value) + "%";
    }
}
