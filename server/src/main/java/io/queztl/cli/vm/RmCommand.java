package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.node.Ends;
import io.queztl.node.ProgramVms;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl rm}: a VM that does not run is no longer kept. */
@Command(
        name = "rm",
        description =
                "Deletes VMs of 'queztl run -d', with their disks and what they have printed.",
        mixinStandardHelpOptions = true)
final class RmCommand extends StoredVmCommand {
    @Option(
            names = {"-f", "--force"},
            description = "pull the plug of one that runs")
    private boolean force;

    RmCommand(HostIo io) {
        super(io);
    }

    @Override
    int runTransient(String name) {
        if (!force) {
            return super.runTransient(name);
        }
        ProgramVms.end(name);
        say(name);
        return 0;
    }

    @Override
    int run(StoredVm vm) throws IOException, InterruptedException {
        if (vm.running()) {
            if (!force) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the VM '%s' runs; end it with 'queztl stop %s', or say rm -f."
                                .formatted(vm.title(), vm.title()));
            }
            Ends.stop(vms(), vm, 0);
        }
        vms().store().remove(vm);
        say(vm.title());
        return 0;
    }
}
