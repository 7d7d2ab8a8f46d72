package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl pause}: pauses the vCPUs and the clock of a VM. */
@Command(
        name = "pause",
        description = "Pauses the vCPUs and the clock of a running VM until 'queztl resume'.",
        mixinStandardHelpOptions = true)
final class PauseCommand extends VmCommand {
    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    PauseCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    int run(String vm) {
        node().call(vm, new Operation.Pause());
        return ExitStatus.OK;
    }
}
