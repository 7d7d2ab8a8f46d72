package io.queztl.cli.cluster;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.process.HostIo;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The name and address of a new member. */
final class NodeOptions {
    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "this node's name in the cluster (default: the host's name)")
    @Nullable String name;

    @Option(
            names = "--address",
            paramLabel = "HOST[:PORT]",
            description =
                    "where this node listens, and other nodes reach it; it uses 50 TCP ports from"
                            + " PORT (default: 127.0.0.1:7450, for this host only)")
    private @Nullable String address;

    @Nullable NodeAddress address() {
        return address == null ? null : NodeAddress.parse(address);
    }

    /** Prints what the node has done, and where it listens. */
    void report(HostIo io, ClusterStatus status, String done) {
        for (NodeInfo node : status.nodes()) {
            if (node.name().equals(status.self())) {
                io.lines()
                        .println(
                                "Node '%s' %s, and listens on %s."
                                        .formatted(node.name(), done, node.address()));
            }
        }
        if (address == null) {
            io.err()
                    .println(
                            "queztl: only nodes on this host can reach that address; for others, change it with 'queztl cluster address'.");
        }
    }
}
