package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.process.HostIo;
import io.queztl.cli.image.ImageCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl disk resize}: a disk grows while the guest uses it. */
@Command(
        name = "disk resize",
        description = {
            "Makes a disk of a running VM larger, and its image with it.",
            "The guest is told; its partitions and file systems are its own business."
        },
        mixinStandardHelpOptions = true)
final class DiskResizeCommand extends VmCommand<Operation.Done> {
    @Parameters(
            index = "1",
            paramLabel = "INDEX",
            description = "which disk, in the order of --disk: 0 for the first")
    private int index;

    @Parameters(index = "2", paramLabel = "SIZE", description = "the new size, such as 10G")
    private String size = "";

    DiskResizeCommand(HostIo io) {
        super(io);
    }

    @Override
    Operation<Operation.Done> operation() {
        return new Operation.DiskResize(index, ImageCommand.bytes(size));
    }
}
