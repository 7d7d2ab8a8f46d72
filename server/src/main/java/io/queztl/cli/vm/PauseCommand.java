package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.process.HostIo;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl pause}: stops a running VM, its time too, until 'queztl resume'. */
@Command(
        name = "pause",
        description = "Stops vCPUs and time of a running VM until 'queztl resume'.",
        mixinStandardHelpOptions = true)
final class PauseCommand extends VmCommand<Operation.Done> {
    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    PauseCommand(HostIo io) {
        super(io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    Operation<Operation.Done> operation() {
        return new Operation.Pause();
    }
}
