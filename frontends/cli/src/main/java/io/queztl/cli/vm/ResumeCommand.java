package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl resume}: resumes a paused VM. */
@Command(name = "resume", description = "Resumes a paused VM.", mixinStandardHelpOptions = true)
final class ResumeCommand extends VmCommand {
    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    ResumeCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    int run(String vm) {
        node().call(vm, new Operation.Resume());
        return ExitStatus.OK;
    }
}
