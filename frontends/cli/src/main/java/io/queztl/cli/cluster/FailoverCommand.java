package io.queztl.cli.cluster;

import io.queztl.api.cluster.FailoverService;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.EachName;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster failover}. */
@Command(
        name = "failover",
        description = {
            "Moves a VM to another node without the help of its own, which is lost or damaged.",
            "A VM with --ha keeps its flushed writes if the nodes that have them answer; otherwise the command says what is lost. One without --ha must have all its disks in Ceph, and arrives stopped."
        },
        mixinStandardHelpOptions = true)
final class FailoverCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(paramLabel = "VM", arity = "1..*", description = "a name or an id")
    private List<String> vms = List.of();

    @Option(
            names = {"-f", "--force"},
            description = "also if the VM's node answers, and has its folder")
    private boolean force;

    FailoverCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (!Nodes.mayBeMember(home)) {
            throw MemberFile.notAMember();
        }
        FailoverService service = Nodes.service(home, FailoverService.class);
        return EachName.run(
                io,
                vms,
                vm -> {
                    String node =
                            service.order(vm, force, line -> io.err().println("queztl: " + line));
                    io.lines().println("VM '%s' is on node '%s'.".formatted(vm, node));
                });
    }
}
