package io.queztl.cli.resource;

import io.queztl.api.Node;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.cli.common.RemoveUnusedCommand;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.Membership;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl network} and its subcommands. */
@Command(
        name = "network",
        description = {
            "Manages networks, in which VMs have addresses and find each other by name.",
            "'queztl run --network NAME' connects a new VM to one."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class NetworkCommands extends CommandGroup {
    private NetworkCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(HostIo io, Node node) {
        return new CommandLine(new NetworkCommands())
                .addSubcommand(new Create(io, node))
                .addSubcommand(new Ls(io, node))
                .addSubcommand(new Inspect(io, node))
                .addSubcommand(new Connect(io, node))
                .addSubcommand(new Disconnect(node))
                .addSubcommand(new Rm(io, node))
                .addSubcommand(new Prune(io, node));
    }

    /** Creates a network. */
    @Command(
            name = "create",
            description = "Creates a network, and prints its name.",
            mixinStandardHelpOptions = true)
    static final class Create implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(paramLabel = "NAME", description = "the name of the new network")
        private String name = "";

        @Option(
                names = "--subnet",
                paramLabel = "ADDRESS/BITS",
                description = "its IPv4 addresses (default: a free /24; in a cluster, a /21)")
        private @Nullable String subnet;

        @Option(
                names = "--gateway",
                paramLabel = "ADDRESS",
                description = "the gateway's address (default: the first of the subnet)")
        private @Nullable String gateway;

        @Option(names = "--internal", description = "VMs reach each other, but nothing outside")
        private boolean internal;

        @Option(
                names = "--label",
                paramLabel = "NAME=VALUE",
                description = "set a label; repeatable")
        private Map<String, String> labels = new LinkedHashMap<>();

        @Option(
                names = "--bridge",
                paramLabel = "NAME",
                description =
                        "for guests on TAP in a cluster: create this bridge on each node, joined by VXLAN; needs root, and is not encrypted")
        private @Nullable String bridge;

        Create(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            NetworkRequest request =
                    new NetworkRequest(name, subnet, gateway, internal, labels, bridge, null);
            io.lines().println(node.networks().create(request).name());
            return ExitStatus.OK;
        }
    }

    /** Lists networks. */
    @Command(name = "ls", description = "Lists networks.", mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-24s %-20s %-8s";

        private final Node node;

        Ls(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected List<String> heading() {
            String heading = FORMAT.formatted("NAME", "ADDRESSES", "OUTSIDE");
            return List.of(hasScopes(node.networks().list()) ? heading + " SCOPE" : heading);
        }

        private static boolean hasScopes(List<NetworkInfo> networks) {
            return networks.stream().anyMatch(NetworkInfo::spansCluster);
        }

        private static String scope(NetworkInfo network) {
            if (network.bridge() != null) {
                return "cluster, bridge " + network.bridge();
            }
            return network.spansCluster() ? "cluster" : "local";
        }

        @Override
        protected List<Row> rows() {
            List<Row> rows = new ArrayList<>();
            List<NetworkInfo> networks = node.networks().list();
            boolean scopes = hasScopes(networks);
            for (NetworkInfo each : networks) {
                String line =
                        FORMAT.formatted(
                                each.name(), each.subnet(), each.internal() ? "no" : "yes");
                rows.add(
                        new Row(
                                each.name(),
                                each.json(),
                                scopes ? line + " " + scope(each) : line));
            }
            for (Map.Entry<String, String> each : node.networks().damaged().entrySet()) {
                String name = each.getKey();
                String line = FORMAT.formatted(name, "damaged", each.getValue());
                rows.add(new Row(name, Map.of("name", name, "damaged", each.getValue()), line));
            }
            return rows;
        }
    }

    /** Prints networks as JSON. */
    @Command(
            name = "inspect",
            description = "Prints networks and the running VMs in them, as JSON.",
            mixinStandardHelpOptions = true)
    static final class Inspect implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "name or id of a network")
        private List<String> names = List.of();

        Inspect(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            NetworkService networks = node.networks();
            List<Map<String, Object>> all = new ArrayList<>();
            for (String name : names) {
                NetworkInfo network = networks.get(name);
                all.add(network.json(networks.members(network)));
            }
            io.lines().println(Json.write(all));
            return ExitStatus.OK;
        }
    }

    /** Connects a VM to a network. */
    @Command(
            name = "connect",
            description = {
                "Connects a running or stopped VM to a network, where other VMs find it by name.",
                "Prints its address in the network, if it is running."
            },
            mixinStandardHelpOptions = true)
    static final class Connect implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(index = "0", paramLabel = "NETWORK", description = "name or id of a network")
        private String network = "";

        @Parameters(index = "1", paramLabel = "VM", description = "name or id of a VM")
        private String vm = "";

        @Option(
                names = "--alias",
                paramLabel = "NAME",
                description = "an additional host name in this network; repeatable")
        private List<String> aliases = new ArrayList<>();

        @Option(
                names = "--ip",
                paramLabel = "ADDRESS",
                description = "the VM's address in this network (default: a free one)")
        private @Nullable String address;

        Connect(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            Membership membership =
                    new Membership(node.networks().get(network).name(), aliases, address);
            String assigned = node.networks().connect(vm, membership, null);
            if (assigned != null) {
                io.lines().println(assigned);
            }
            return ExitStatus.OK;
        }
    }

    /** Disconnects a VM from a network. */
    @Command(
            name = "disconnect",
            description = "Disconnects a running or stopped VM from a network.",
            mixinStandardHelpOptions = true)
    static final class Disconnect implements Callable<Integer> {
        private final Node node;

        @Parameters(index = "0", paramLabel = "NETWORK", description = "name or id of a network")
        private String network = "";

        @Parameters(index = "1", paramLabel = "VM", description = "name or id of a VM")
        private String vm = "";

        Disconnect(Node node) {
            this.node = node;
        }

        @Override
        public Integer call() {
            node.networks().disconnect(vm, network);
            return ExitStatus.OK;
        }
    }

    /** Deletes networks. */
    @Command(
            name = "rm",
            description = "Deletes networks that no VM, running or stopped, is connected to.",
            mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Node node;

        Rm(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected String remove(String name) {
            return node.networks().remove(name);
        }
    }

    /** Deletes unused networks. */
    @Command(
            name = "prune",
            description = "Deletes all networks that no VM, running or stopped, is connected to.",
            mixinStandardHelpOptions = true)
    static final class Prune extends RemoveUnusedCommand {
        private final Node node;

        @Option(
                names = {"-f", "--force"},
                description = "accepted for compatibility with Docker; this command never asks")
        private boolean force;

        Prune(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected List<String> unused() {
            return node.networks().unused().stream().map(NetworkInfo::name).toList();
        }

        @Override
        protected void remove(List<String> names, Consumer<String> removed) {
            for (String name : names) {
                try {
                    node.networks().remove(name);
                    removed.accept(name);
                } catch (CommandException e) {
                    // Since it was listed, a VM may have started to use it, or it may have been
                    // deleted.
                    if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.NOT_FOUND) {
                        throw e;
                    }
                }
            }
        }
    }
}
