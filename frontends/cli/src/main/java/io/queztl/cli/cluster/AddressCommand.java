package io.queztl.cli.cluster;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.cluster.MemberFile;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster address}. */
@Command(
        name = "address",
        description = {
            "Changes the address of this node, and tells it those of others.",
            "If several nodes move at once, run it on each with all new addresses. It needs no quorum."
        },
        mixinStandardHelpOptions = true)
final class AddressCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            paramLabel = "[NODE=]HOST[:PORT]",
            arity = "1..*",
            description = "a new address; without NODE, that of this node")
    private List<String> arguments = List.of();

    AddressCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        MemberFile self = MemberFile.read(home);
        if (self == null) {
            throw MemberFile.notAMember();
        }
        Map<String, NodeAddress> addresses = new TreeMap<>();
        for (String argument : arguments) {
            int equals = argument.indexOf('=');
            String node = equals < 0 ? self.name() : argument.substring(0, equals);
            if (addresses.put(node, NodeAddress.parse(argument.substring(equals + 1))) != null) {
                throw CommandException.usage(
                        "node '%s' has two addresses; give it one.".formatted(node));
            }
        }
        ClusterStatus status = ClusterCommands.ofMember(home).readdress(addresses);
        for (NodeInfo node : status.nodes()) {
            if (addresses.containsKey(node.name())) {
                io.lines().println("Node '%s' is at %s.".formatted(node.name(), node.address()));
            }
        }
        if (!status.quorum()) {
            io.err()
                    .println(
                            "queztl: the cluster has no quorum yet; if other nodes have moved, run this command there too, with all new addresses.");
        }
        return ExitStatus.OK;
    }
}
