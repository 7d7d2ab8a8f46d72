package io.queztl.node.serve;

import io.queztl.api.cluster.NodeAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a node that forms or joins its cluster by itself.
 *
 * @param peers where other nodes are; only the node whose address is the first may found a cluster
 * @param probes where the probes are served, if at all
 * @param drainTimeout how long VMs may migrate away when the node is stopped
 * @param daemonArguments the options of {@code queztl daemon}
 */
public record ServeOptions(
        String name,
        NodeAddress address,
        List<NodeAddress> peers,
        SharedSecret secret,
        @Nullable InetSocketAddress probes,
        Duration drainTimeout,
        List<String> daemonArguments) {
    /** Copies the lists. */
    public ServeOptions {
        peers = List.copyOf(peers);
        daemonArguments = List.copyOf(daemonArguments);
    }

    /** Returns whether the peers name this node. Such a node remains a member while it is down. */
    boolean isListed() {
        return peers.contains(address);
    }
}
