package io.queztl.cli.cluster;

import io.queztl.api.cluster.FailoverService;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.cluster.MemberFile;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl cluster shutdown}. */
@Command(
        name = "shutdown",
        description = {
            "Shuts down the guests of all nodes, so that the hosts can be switched off in any order.",
            "VMs with --ha or a restart policy start again when their hosts have booted."
        },
        mixinStandardHelpOptions = true)
final class ShutdownCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Option(names = "--undo", description = "let those VMs start again now")
    private boolean undo;

    ShutdownCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        if (!Nodes.mayBeMember(home)) {
            throw MemberFile.notAMember();
        }
        Nodes.service(home, FailoverService.class).shutDown(undo, io.err()::println);
        io.lines()
                .println(
                        undo
                                ? "The nodes start their VMs again."
                                : "All guests are shut down, and the hosts can be switched off.");
        return ExitStatus.OK;
    }
}
