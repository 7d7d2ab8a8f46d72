package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.machine.cpu.Topology;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The NUMA nodes of a guest, each with the same share of its vCPUs and RAM.
 *
 * @param count at least 2
 * @param transport connects the members of the cluster that run one node each; null if one process
 *     runs them all
 */
public record NodeLayout(int count, @Nullable Transport transport) {
    /** How the nodes of a distributed VM exchange pages. All are authenticated by TLS. */
    public enum Transport {
        /** TCP, encrypted. */
        TLS,
        /** TCP, not encrypted. */
        TCP,
        /** UCX, which uses RDMA if it can; not encrypted. */
        UCX;

        /**
         * Parses a name.
         *
         * @throws CommandException if it is unknown
         */
        public static Transport parse(String name) {
            for (Transport each : values()) {
                if (each.name().toLowerCase(Locale.ROOT).equals(name)) {
                    return each;
                }
            }
            throw CommandException.usage(
                    "unknown transport '%s'; expected tls, tcp or ucx.".formatted(name));
        }
    }

    /** Checks the count. */
    public NodeLayout {
        if (count < 2 || count > Topology.MAX_NODES) {
            throw CommandException.usage(
                    "--nodes and --numa take 1 to %d, not %d."
                            .formatted(Topology.MAX_NODES, count));
        }
    }

    /** Returns the layout for a restore on that many members: on one, or on one for each node. */
    public static @Nullable NodeLayout restoredOn(@Nullable NodeLayout saved, int members) {
        if (members == 1) {
            return saved == null ? null : new NodeLayout(saved.count, null);
        }
        if (saved == null || saved.count != members) {
            throw CommandException.usage(
                    "the snapshot's guest has %s, so it cannot run on %d; use --nodes 1%s."
                            .formatted(
                                    saved == null ? "one node" : saved.count + " nodes",
                                    members,
                                    saved == null ? "" : " or " + saved.count));
        }
        return saved.transport == null ? new NodeLayout(members, Transport.TLS) : saved;
    }

    /** Refuses what a VM with this layout cannot have. */
    void check(Guest guest, int cpus, long memoryBytes, VmSpec.Maximum maximum) {
        try {
            VmConfig.checkNodes(count, cpus, memoryBytes);
        } catch (VmException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, String.valueOf(e.getMessage()), e);
        }
        refuse(
                (guest instanceof Guest.Saved saved ? saved.origin() : guest)
                        instanceof Guest.Firmware,
                "--firmware");
        refuse(!maximum.isNone(), "--max-cpus or --max-memory");
    }

    private void refuse(boolean given, String what) {
        if (given) {
            throw CommandException.usage(
                    "%s cannot be used with %s; leave it out."
                            .formatted(what, transport == null ? "--numa" : "--nodes"));
        }
    }
}
