package io.queztl.node.serve;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.node.serve.PeerService.Standing;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Decides how a node enters and leaves its cluster. Pure.
 *
 * <p>A second cluster is never founded beside a first, because only one node may found, and only if
 * <em>every</em> peer answers that it has never been a member. A majority would not do: the one
 * silent peer may be all that is left of the cluster.
 */
final class Formation {
    private Formation() {}

    /** The outcome of asking a peer. */
    sealed interface Answer {}

    record Reply(NodeAddress node, Standing standing) implements Answer {}

    record Silent(NodeAddress peer, String reason) implements Answer {}

    /** What a node does that is no member. */
    sealed interface Step {}

    record Found() implements Step {}

    record Join(List<NodeAddress> members) implements Step {}

    record Wait(String reason) implements Step {}

    /** Returns the next step of the node at an address, given the answers of all its peers. */
    static Step next(NodeAddress self, Standing own, List<Answer> answers) {
        Map<String, List<NodeAddress>> clusters = clusters(answers);
        if (clusters.size() > 1) {
            return new Wait(
                    "the peers are in different clusters (%s); run 'queztl cluster leave --force' on the nodes of all but one"
                            .formatted(clusters.values()));
        }
        if (!clusters.isEmpty()) {
            return new Join(clusters.values().iterator().next());
        }
        boolean bound = own.bound();
        for (Answer answer : answers) {
            switch (answer) {
                case Silent(var peer, var reason) -> {
                    return new Wait("the peer %s does not answer: %s".formatted(peer, reason));
                }
                case Reply(var node, var standing)
                        when !standing.founder().equals(own.founder()) -> {
                    return new Wait(
                            "the node at %s has %s as its first peer, and this node %s; give all nodes the same --peers"
                                    .formatted(node, standing.founder(), own.founder()));
                }
                case Reply reply -> bound |= reply.standing().bound();
            }
        }
        if (bound) {
            return new Wait(
                    "no peer is a member, but one has been; start a member, or if all are lost, run 'queztl cluster init --address %s' on that node"
                            .formatted(own.founder()));
        }
        return self.equals(own.founder())
                ? new Found()
                : new Wait(
                        "the node with --address %s has not created the cluster yet"
                                .formatted(own.founder()));
    }

    /** Returns the members among the answers, by their cluster's id. */
    static Map<String, List<NodeAddress>> clusters(List<Answer> answers) {
        Map<String, List<NodeAddress>> clusters = new TreeMap<>();
        for (Answer answer : answers) {
            if (answer instanceof Reply reply && reply.standing().cluster() instanceof String id) {
                clusters.computeIfAbsent(id, _ -> new ArrayList<>()).add(reply.node());
            }
        }
        return clusters;
    }

    /**
     * Returns whether a node that is being stopped leaves its cluster. It cannot know whether it
     * will return. Other nodes that are being stopped show as drained.
     *
     * @param listed whether the peers name this node
     */
    static boolean leavesAtStop(ClusterStatus status, boolean listed) {
        Predicate<NodeInfo> stays =
                node -> node.reachable() && !node.drained() && !node.name().equals(status.self());
        if (!status.quorum() || status.nodes().stream().noneMatch(stays)) {
            return false; // the whole cluster is being stopped, and will start as it was
        }
        List<NodeInfo> voters =
                status.nodes().stream().filter(node -> !node.role().equals("listener")).toList();
        boolean votes = voters.stream().anyMatch(node -> node.name().equals(status.self()));
        return !listed || votes && voters.stream().filter(stays).count() <= voters.size() / 2;
    }
}
