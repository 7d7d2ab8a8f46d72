package io.queztl.cli.run;

import io.queztl.api.spec.NodeLayout;
import io.queztl.base.CommandException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} for large guests. */
final class NodeOptions {
    @Option(
            names = "--nodes",
            paramLabel = "N",
            description =
                    "run one guest on N nodes of the cluster, each with a share of its vCPUs and memory (default for each: one vCPU and 512M)")
    private @Nullable Integer members;

    @Option(
            names = "--transport",
            paramLabel = "tls|tcp|ucx",
            description = "what connects the nodes of --nodes; only tls, the default, is encrypted")
    private @Nullable String transport;

    @Option(
            names = "--numa",
            paramLabel = "N",
            description = "give the guest N NUMA nodes, all in this process")
    private @Nullable Integer numa;

    @Option(
            names = "--time-scale",
            paramLabel = "N",
            description =
                    "make the guest's time N times slower, so that many vCPUs fit a small host")
    private int timeScale = 1;

    /** Returns the number of the guest's NUMA nodes. */
    int count() {
        if (members != null && numa != null) {
            throw CommandException.usage(
                    "--nodes gives the guest NUMA nodes too; leave --numa out.");
        }
        return members != null ? members : numa != null ? numa : 1;
    }

    /** Returns the nodes; null for one. */
    @Nullable NodeLayout layout() {
        NodeLayout.Transport chosen =
                transport == null
                        ? NodeLayout.Transport.TLS
                        : NodeLayout.Transport.parse(transport);
        return count() == 1 ? null : new NodeLayout(count(), members == null ? null : chosen);
    }

    boolean ignoresTransport() {
        return transport != null && members != null && members == 1;
    }

    int timeScale() {
        return timeScale;
    }
}
