package io.queztl.cli.vm;

import io.queztl.base.process.HostIo;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import picocli.CommandLine.Command;

/** {@code queztl start}: a VM that has ended runs again. */
@Command(
        name = "start",
        description = {
            "Starts VMs of 'queztl run -d' again that have ended: with the same options, on the disk"
                    + " as they left it."
        },
        mixinStandardHelpOptions = true)
final class StartCommand extends StoredVmCommand {
    StartCommand(HostIo io) {
        super(io);
    }

    @Override
    int run(StoredVm vm) throws IOException, InterruptedException {
        if (vm.running()) {
            say(vm.title()); // as Docker does
            return 0;
        }
        return again(vm);
    }
}
