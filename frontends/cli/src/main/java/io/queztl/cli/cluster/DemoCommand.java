package io.queztl.cli.cluster;

import io.queztl.base.CommandException;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.DemoCluster;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl cluster demo}: a cluster on this host. */
@Command(
        name = "demo",
        description = {
            "Starts a cluster on this host, and prints a line that points a shell at node1.",
            "Each node has its own daemon, folders and loopback address. Set QUEZTL_DEMO_NODE=node2 to use another node."
        },
        mixinStandardHelpOptions = true)
final class DemoCommand implements Callable<Integer> {
    private static final int DEFAULT_NODES = 3;

    private final Home home;
    private final HostIo io;

    @Option(
            names = {"-n", "--nodes"},
            paramLabel = "N",
            description = "The number of nodes (default: 3).")
    private @Nullable Integer nodes;

    @Option(names = "--down", description = "Remove the demo's nodes, with their VMs and files.")
    private boolean down;

    @Option(
            names = "--kill",
            paramLabel = "NODE",
            description =
                    "Kill a node's daemon and VMs, to try a failover. 'cluster demo' starts the node again.")
    private @Nullable String killed;

    DemoCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        DemoCluster demo = new DemoCluster(home);
        if (killed != null) {
            if (down || nodes != null) {
                throw CommandException.usage("--kill excludes --down and --nodes.");
            }
            demo.kill(killed);
            return 0;
        }
        if (!down) {
            demo.up(
                    Objects.requireNonNullElse(nodes, DEFAULT_NODES),
                    line -> io.err().println("queztl: " + line));
            io.lines().printf("export %s=%s%n", DemoNode.VARIABLE, DemoCluster.name(1));
            return 0;
        }
        if (nodes != null) {
            throw CommandException.usage(
                    "--down removes all nodes of the demo; leave out --nodes.");
        }
        if (!demo.down()) {
            io.err().println("queztl: there is no demo cluster.");
        }
        if (home.environment().containsKey(DemoNode.VARIABLE)) {
            io.lines().println("unset " + DemoNode.VARIABLE);
        }
        return 0;
    }
}
