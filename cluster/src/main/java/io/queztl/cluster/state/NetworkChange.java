package io.queztl.cluster.state;

/** A change of networks, addresses and published ports. */
public sealed interface NetworkChange extends Change {
    /** Replaces the networks. */
    record SetNetworks(Networks networks) implements NetworkChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withNetworks(networks);
        }
    }
}
