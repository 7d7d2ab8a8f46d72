package io.queztl.cli.vm;

import io.queztl.api.VmRef;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl rm}: deletes persistent VMs. */
@Command(
        name = "rm",
        description = "Deletes persistent VMs with their disks and logs.",
        mixinStandardHelpOptions = true)
final class RmCommand extends StoredVmCommand {
    @Option(
            names = {"-f", "--force"},
            description =
                    "kill a VM that is running; its guest first flushes its volumes and attached disks")
    private boolean force;

    RmCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    String run(VmRef vm) throws InterruptedException {
        node().remove(vm.key(), force);
        return vm.name();
    }
}
