package io.queztl.cluster.group;

import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.Survey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What the nodes report on the members of some groups, at one time. */
final class Sightings {
    private final ClusterState state;
    private final Map<String, Map<String, Sighting>> byNode;

    private Sightings(ClusterState state, Map<String, Map<String, Sighting>> byNode) {
        this.state = state;
        this.byNode = byNode;
    }

    /** Asks the nodes that have members, except the silent ones. */
    static Sightings gather(Cluster cluster, ClusterState state, List<Group> groups)
            throws InterruptedException {
        Map<String, List<String>> ids = new HashMap<>();
        for (Group group : groups) {
            for (GroupMember member : group.status().members().values()) {
                ids.computeIfAbsent(member.nodeIn(state), _ -> new ArrayList<>()).add(member.id());
            }
        }
        ids.keySet()
                .removeIf(node ->
                        !node.equals(cluster.self()) && cluster.health().apply(node) == null);
        return new Sightings(
                state,
                Survey.ask(
                        cluster,
                        ids.keySet(),
                        node ->
                                cluster.peers()
                                        .service(node, GroupPeer.class)
                                        .sightings(ids.getOrDefault(node, List.of()))));
    }

    Sighting of(GroupMember member) {
        String node = member.nodeIn(state);
        Sighting seen = byNode.getOrDefault(node, Map.of()).get(member.id());
        if (seen == null) {
            return Sighting.of(Condition.UNKNOWN, "node '%s' does not answer".formatted(node));
        }
        // Around a hand-over, the source has a paused VM or none.
        return state.vms().get(member.id()) instanceof VmRecord vm
                        && vm.migration() != null
                        && seen.condition() != Condition.HEALTHY
                ? Sighting.of(Condition.MIGRATING, "it is migrating")
                : seen;
    }
}
