package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.image.ImageCommand;
import io.queztl.runner.ExitStatus;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl disk resize}: grows a disk while the guest uses it. */
@Command(
        name = "resize",
        description = {
            "Grows a disk of a running VM, and its image file.",
            "The guest is notified, but has to grow its partitions and file systems itself."
        },
        mixinStandardHelpOptions = true)
final class DiskResizeCommand extends VmCommand {
    @Parameters(
            index = "1",
            paramLabel = "INDEX",
            description = "which disk, in the order of --disk: 0 for the first")
    private int index;

    @Parameters(index = "2", paramLabel = "SIZE", description = "the new size, such as 10G")
    private String size = "";

    DiskResizeCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) {
        node().call(vm, new Operation.DiskResize(index, ImageCommand.bytes(size)));
        return ExitStatus.OK;
    }
}
