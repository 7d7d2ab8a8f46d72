package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.base.files.Home;
import io.queztl.store.cluster.MemberFile;

/** Chooses the {@link Node} for a command or a program. */
public final class Nodes {
    private Nodes() {}

    /**
     * Returns the {@link LocalNode} of a Home; for a cluster member, a node that reaches all VMs of
     * the cluster, and needs the daemon only for those that are not here.
     */
    public static Node of(Home home) {
        return over(new LocalNode(home));
    }

    /** Like {@link #of}, with a given node for the VMs that are here. */
    public static Node over(LocalNode local) {
        return MemberFile.exists(local.home()) ? MemberNode.of(local) : local;
    }
}
