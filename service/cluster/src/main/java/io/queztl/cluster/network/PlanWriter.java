package io.queztl.cluster.network;

import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.Networks;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.network.Reservation;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Keeps a node's {@link NetworkPlan} in step with the cluster state. Thread-safe. */
final class PlanWriter {
    private final Cluster cluster;
    private @Nullable String clusterId;
    private @Nullable NetworkPlan plan;
    private long index = -1;

    PlanWriter(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Writes the plan if it has changed, and returns it; null while the cluster needs none. */
    synchronized @Nullable NetworkPlan update() throws IOException, InterruptedException {
        String id = clusterId == null ? load() : clusterId;
        ClusterState state = cluster.store().current();
        if (id == null
                || !state.members().containsKey(cluster.self())
                || state.index() == index
                        && (plan == null || Files.exists(NetworkPlan.file(cluster.home())))) {
            return plan;
        }
        if (plan != null && state.index() < plan.index()) {
            // A restarted daemon may be behind its own file, and must not close ports because of
            // it.
            try {
                state = cluster.store().latest();
            } catch (CommandException e) {
                return plan;
            }
        }
        Networks networks = Networks.of(state);
        if (plan != null || !networks.isUnused() || !state.groups().named().isEmpty()) {
            NetworkPlan next = planOf(id, state, networks);
            if (plan == null
                    || !next.equals(plan.at(next.index()))
                    || Files.notExists(NetworkPlan.file(cluster.home()))) {
                if (!MemberFile.exists(cluster.home())) {
                    return null;
                }
                next.write(cluster.home());
                NetworkStore.of(cluster.home()).removeLocalCopies(next);
                plan = next;
            }
        }
        index = state.index();
        return plan;
    }

    private @Nullable String load() throws IOException {
        MemberFile member = MemberFile.read(cluster.home());
        if (member == null) {
            return null;
        }
        try {
            plan = NetworkPlan.read(cluster.home());
        } catch (IOException e) {
            cluster.log()
                    .warn(
                            "replacing the damaged copy of the cluster's networks: "
                                    + e.getMessage());
            Files.deleteIfExists(NetworkPlan.file(cluster.home()));
        }
        if (plan != null && !plan.cluster().equals(member.cluster())) {
            NetworkStore.of(cluster.home()).makeLocal(plan);
            plan = null;
        }
        clusterId = member.cluster();
        return clusterId;
    }

    private NetworkPlan planOf(String id, ClusterState state, Networks networks) {
        Map<String, NetworkPlan.Node> nodes = new HashMap<>();
        for (Member member : state.members().values()) {
            // Only a committed slot counts: another node could be given the same one first.
            Integer slot = state.networks().slots().get(member.name());
            nodes.put(
                    member.name(),
                    new NetworkPlan.Node(member.address(), member.fingerprint(), slot));
        }
        Map<String, NetworkPlan.Group> groups = new HashMap<>();
        for (Group group : state.groups().all()) {
            if (!group.networking().equals(Reservation.NONE)) {
                groups.put(group.id(), planOf(group));
            }
        }
        return new NetworkPlan(
                id,
                state.index(),
                cluster.self(),
                cluster.timeScale(),
                nodes,
                List.copyOf(new TreeMap<>(networks.named()).values()),
                networks.vms(),
                groups);
    }

    private static NetworkPlan.Group planOf(Group group) {
        Map<String, NetworkPlan.Phase> members = new HashMap<>();
        for (GroupMember member : group.members()) {
            members.put(
                    member.id(),
                    switch (member.phase()) {
                        case STARTING -> NetworkPlan.Phase.STARTING;
                        case SERVING -> NetworkPlan.Phase.SERVING;
                        case DRAINING -> NetworkPlan.Phase.DRAINING;
                    });
        }
        return new NetworkPlan.Group(group.name(), group.networking(), members);
    }
}
