package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.base.files.Home;
import io.queztl.node.remote.RemoteClient;
import io.queztl.store.cluster.MemberFile;

/** Chooses the {@link Node} for a command or a program. */
public final class Nodes {
    private Nodes() {}

    /**
     * Returns the {@link LocalNode} of a Home; for a cluster member, a node that reaches all VMs of
     * the cluster, and needs the daemon only for those that are not here. With a {@link
     * Home#remote}, all calls go there.
     */
    public static Node of(Home home) {
        return home.remote() == null ? over(new LocalNode(home)) : service(home, Node.class);
    }

    /** Like {@link #of}, but never reads the membership: for images and migrations. */
    public static Node direct(Home home) {
        return home.remote() == null ? new LocalNode(home) : of(home);
    }

    /** Returns a service of the remote's daemon, or else of this user's. */
    public static <T> T service(Home home, Class<T> type) {
        return home.remote() == null
                ? new DaemonClient(home).service(type)
                : RemoteClient.of(home).service(type);
    }

    /** Returns false if a command's node is known to be in no cluster. */
    public static boolean mayBeMember(Home home) {
        return home.remote() != null || MemberFile.exists(home);
    }

    /** Like {@link #of}, with a given node for the VMs that are here. */
    public static Node over(LocalNode local) {
        return MemberFile.exists(local.home()) ? MemberNode.of(local) : local;
    }
}
