package io.queztl.cluster.state;

/** A change of where VMs are. */
public sealed interface MigrationChange extends Change {
    /** Marks a node as drained, or as available. */
    record SetDrained(String node, boolean drained) implements MigrationChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withMember(
                    node,
                    new Member(
                            node,
                            state.member(node).address(),
                            state.member(node).fingerprint(),
                            drained));
        }
    }
}
