package io.queztl.api.cluster;

import io.queztl.base.Secret;

/** What a member's daemon does for a node that has proved that it knows the cluster's secret. */
public interface Invitations {
    /**
     * Returns a join token for a node. A silent member with its name and address is that node
     * before it lost its files, and is removed first.
     *
     * @throws CommandException if another node has the name, or that member cannot be removed yet
     */
    Secret invite(String name, NodeAddress address) throws InterruptedException;
}
