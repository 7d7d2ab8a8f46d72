package io.queztl.node.link;

import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.NetworkPlan.Phase;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * A group's members as a link knows them: from its plan, or from another link that has a later one.
 * So a link whose daemon is down still follows the group. Any thread may call {@link #received};
 * the rest is for the link's main thread.
 */
final class GroupMembers {
    /** A link that has not reported for this long is down, and has no connections to wait for. */
    private static final double SILENT_NANOS = 5e9;

    private record Received(GroupReport report, long time) {}

    private final Map<String, Received> reports = new ConcurrentHashMap<>();
    private final long created;
    private Set<String> nodes = Set.of();
    private double timeScale = 1;
    private long index = -1;
    private Map<Long, Phase> phases = Map.of();

    GroupMembers(long now) {
        created = now;
    }

    /** Each member's phase, by its key. */
    Map<Long, Phase> phases() {
        return phases;
    }

    void follow(NetworkPlan plan, NetworkPlan.Group group) {
        nodes =
                plan.nodes().keySet().stream()
                        .filter(node -> !node.equals(plan.self()))
                        .collect(Collectors.toSet());
        if (plan.index() >= index) {
            Map<Long, Phase> planned = new HashMap<>();
            group.members().forEach((id, phase) -> planned.put(Link.key(id), phase));
            phases = planned;
            index = plan.index();
        }
        timeScale = plan.timeScale();
        adoptLatest();
    }

    void received(String node, GroupReport report, long now) {
        reports.put(node, new Received(report, now));
    }

    /** Takes the members of the latest report; returns whether they differ. */
    boolean adoptLatest() {
        Map<Long, Phase> before = phases;
        reports.keySet().retainAll(nodes);
        for (Received each : reports.values()) {
            if (each.report.index() > index) {
                index = each.report.index();
                phases = each.report.members();
            }
        }
        return !phases.equals(before);
    }

    /** This link's report, given the draining members to which it has no connection. */
    GroupReport report(Set<Long> drained) {
        return new GroupReport(index, phases, drained);
    }

    /** Whether no other link that runs has a connection to a draining member. */
    boolean isDrainedElsewhere(long member, long now) {
        for (String node : nodes) {
            Received last = reports.get(node);
            long silent = now - (last == null ? created : last.time);
            if ((double) silent < SILENT_NANOS * timeScale
                    && (last == null || !last.report.hasDrained(member, index))) {
                return false;
            }
        }
        return true;
    }
}
