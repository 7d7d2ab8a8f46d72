package io.queztl.cli.vm;

import io.queztl.api.VmRef;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Parameters;

/** A command for persistent VMs; a failure on one does not skip the rest. */
abstract class StoredVmCommand extends NodeCommand {
    @Parameters(
            index = "0..*",
            arity = "1..*",
            paramLabel = "NAME",
            description = "VMs, by name or id; 'queztl ps -a' lists them")
    private List<String> names = new ArrayList<>();

    StoredVmCommand(Home home, HostIo io) {
        super(home, io);
    }

    /** Acts on one VM, and returns the line to print. */
    abstract String run(VmRef vm) throws IOException, InterruptedException;

    @Override
    public final Integer call() throws IOException, InterruptedException {
        return forEach(
                names,
                name -> {
                    io.lines().println(run(node().resolve(name)));
                    return ExitStatus.OK;
                });
    }
}
