package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.process.HostIo;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl resume}: lets a paused VM go on. */
@Command(name = "resume", description = "Lets a paused VM go on.", mixinStandardHelpOptions = true)
final class ResumeCommand extends VmCommand<Operation.Done> {
    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    ResumeCommand(HostIo io) {
        super(io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    Operation<Operation.Done> operation() {
        return new Operation.Resume();
    }
}
