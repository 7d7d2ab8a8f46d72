package io.queztl.node.serve;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.Secret;
import org.jspecify.annotations.Nullable;

/** What a node offers to the nodes that know the {@link SharedSecret}. */
public interface PeerService {
    /**
     * What a node knows of its cluster.
     *
     * @param cluster the id of the cluster that it is a member of, or null
     * @param bound whether it has ever been a member, or is joining now
     * @param founder the first of its peers
     */
    record Standing(@Nullable String cluster, boolean bound, NodeAddress founder) {}

    /** Returns this node's standing. */
    Standing standing();

    /** See {@link Invitations#invite}. */
    Secret invite(String name, NodeAddress address) throws InterruptedException;
}
