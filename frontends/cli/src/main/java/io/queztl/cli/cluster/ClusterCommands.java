package io.queztl.cli.cluster;

import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.process.Durations;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.migration.DrainCommand;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.cluster.MemberFile;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster} and its subcommands. */
@Command(
        name = "cluster",
        description = {
            "Joins nodes into a cluster, in which VMs run on any node and migrate between them.",
            "Run 'init' and 'token' on the first node, and 'join' on the next."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class ClusterCommands extends CommandGroup {
    private ClusterCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new ClusterCommands())
                .addSubcommand(new Init(home, io))
                .addSubcommand(new Token(home, io))
                .addSubcommand(new Join(home, io))
                .addSubcommand(new StatusCommand(home, io))
                .addSubcommand(new ConfigCommand(home, io))
                .addSubcommand(new LabelCommand(home, io))
                .addSubcommand(new DrainCommand(home, io))
                .addSubcommand(new FailoverCommand(home, io))
                .addSubcommand(new AddressCommand(home, io))
                .addSubcommand(new ShutdownCommand(home, io))
                .addSubcommand(new Leave(home, io))
                .addSubcommand(new Recover(home, io))
                .addSubcommand(new ServeCommand(home, io))
                .addSubcommand(AsideCommands.line(home, io))
                .addSubcommand(new DemoCommand(home, io));
    }

    private static ClusterService service(Home home) {
        return Nodes.service(home, ClusterService.class);
    }

    /** Returns the service of a member, and starts no daemon on another node. */
    static ClusterService ofMember(Home home) {
        if (!Nodes.mayBeMember(home)) {
            throw MemberFile.notAMember();
        }
        return service(home);
    }

    /** Founds a cluster. */
    @Command(
            name = "init",
            description = "Makes this host the first node of a new cluster.",
            mixinStandardHelpOptions = true)
    static final class Init implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Mixin private NodeOptions node = new NodeOptions();

        Init(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws InterruptedException {
            node.report(io, service(home).init(node.name, node.address()), "has created a cluster");
            return ExitStatus.OK;
        }
    }

    /** Prints a join token. */
    @Command(
            name = "token",
            description = {
                "Prints a token with which one node can join.",
                "Keep it secret: a node controls all VMs of the cluster."
            },
            mixinStandardHelpOptions = true)
    static final class Token implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Option(
                names = "--expires",
                paramLabel = "DURATION",
                description = "how long it is valid, such as 10m or 24h (default: 1h)")
        private String expires = "1h";

        Token(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws InterruptedException {
            Duration validity = Durations.parse(expires);
            if (validity == null || validity.isZero()) {
                throw CommandException.usage(
                        "invalid duration '%s' for --expires; expected one such as 10m or 24h."
                                .formatted(expires));
            }
            io.lines().println(ofMember(home).token(validity).reveal());
            return ExitStatus.OK;
        }
    }

    /** Joins a cluster. */
    @Command(
            name = "join",
            description = "Adds this node to the cluster that issued a token.",
            mixinStandardHelpOptions = true)
    static final class Join implements Callable<Integer> {
        private static final int MAX_TOKEN_BYTES = 1024;

        private final Home home;
        private final HostIo io;

        @Parameters(
                paramLabel = "TOKEN",
                description =
                        "from 'queztl cluster token'; - reads it from standard input, where other"
                                + " users of this host cannot see it")
        private String token = "";

        @Mixin private NodeOptions node = new NodeOptions();

        Join(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            ClusterStatus status =
                    service(home)
                            .join(
                                    Secret.of(token.equals("-") ? readLine() : token),
                                    node.name,
                                    node.address(),
                                    line -> io.err().println("queztl: " + line));
            node.report(
                    io,
                    status,
                    "has joined a cluster of %d nodes".formatted(status.nodes().size()));
            return ExitStatus.OK;
        }

        private String readLine() throws IOException {
            ByteArrayOutputStream line = new ByteArrayOutputStream();
            for (int next = io.in().read();
                    next >= 0 && next != '\n' && line.size() < MAX_TOKEN_BYTES;
                    next = io.in().read()) {
                line.write(next);
            }
            return line.toString(StandardCharsets.UTF_8);
        }
    }

    /** Removes a member. */
    @Command(
            name = "leave",
            description = "Removes a node from the cluster. It must have no VMs of the cluster.",
            mixinStandardHelpOptions = true)
    static final class Leave implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "NODE", arity = "0..1", description = "default: this node")
        private @Nullable String node;

        @Option(
                names = {"-f", "--force"},
                description =
                        "also if it does not answer, or has VMs, which remain on it as local VMs;"
                                + " for this node, also without a quorum")
        private boolean force;

        Leave(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws InterruptedException {
            boolean told = ofMember(home).leave(node, force);
            io.lines()
                    .println(
                            (node == null ? "This node" : "Node '%s'".formatted(node))
                                    + " has left the cluster.");
            if (!told) {
                io.err()
                        .println(
                                "queztl: the other nodes still count it as a member; run 'queztl cluster leave --force NODE' on one of them.");
            }
            return ExitStatus.OK;
        }
    }

    /** Recovers a cluster. */
    @Command(
            name = "recover",
            description = {
                "Restores the quorum from this node, after most voters were lost for good.",
                "Run it on one node, and only if the others are down, not merely cut off."
            },
            mixinStandardHelpOptions = true)
    static final class Recover implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        Recover(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws InterruptedException {
            ClusterStatus status = ofMember(home).recover();
            io.lines()
                    .println("The cluster was recovered from node '%s'.".formatted(status.self()));
            List<String> silent =
                    status.nodes().stream()
                            .filter(node -> !node.reachable())
                            .map(NodeInfo::name)
                            .toList();
            if (!silent.isEmpty()) {
                io.lines()
                        .println(
                                "Remove each node that will not return with 'queztl cluster leave --force NODE': %s."
                                        .formatted(String.join(", ", silent)));
            }
            return ExitStatus.OK;
        }
    }
}
