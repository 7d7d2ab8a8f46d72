package io.queztl.cli.vm;

import io.queztl.api.VmUpdate;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl rename}. */
@Command(
        name = "rename",
        description = "Renames a VM, running or not.",
        mixinStandardHelpOptions = true)
final class RenameCommand extends NodeCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "the VM, by name or id")
    private String vm = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "its new name")
    private String name = "";

    RenameCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        node().update(vm, VmUpdate.NONE.withName(name));
        return ExitStatus.OK;
    }
}
