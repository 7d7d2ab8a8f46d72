package io.queztl.cli.vm;

import io.queztl.api.VmInfo;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Confirmation;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl prune}: deletes the VMs that have ended. */
@Command(
        name = "prune",
        description = {
            "Deletes all persistent VMs that have ended and have no restart policy, with their disks."
                    + " Disks of --persist are not deleted."
        },
        mixinStandardHelpOptions = true)
public final class PruneCommand extends NodeCommand {

    @Option(
            names = {"-f", "--force"},
            description = "do not ask for confirmation; required without a terminal")
    private boolean force;

    PruneCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<VmInfo> ended = node().list(true).stream().filter(PruneCommand::isPrunable).toList();
        if (ended.isEmpty()) {
            return ExitStatus.OK;
        }
        String question =
                "This deletes %s with the data on their disks."
                        .formatted(String.join(", ", ended.stream().map(VmInfo::name).toList()));
        if (!force && !Confirmation.ask(io, question)) {
            return ExitStatus.REFUSED;
        }
        PrintStream out = io.lines();
        for (VmInfo vm : ended) {
            try {
                node().remove(vm.key(), false);
                out.println(vm.name());
            } catch (CommandException e) {
                // The VM may have been started or removed in the meantime.
                if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.NOT_FOUND) {
                    throw e;
                }
            }
        }
        return ExitStatus.OK;
    }

    private static boolean isPrunable(VmInfo vm) {
        return !vm.active() && vm.ended() != null && Restart.NO.toString().equals(vm.restart());
    }
}
