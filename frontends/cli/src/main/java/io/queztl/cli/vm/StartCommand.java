package io.queztl.cli.vm;

import io.queztl.api.VmRef;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import picocli.CommandLine.Command;

/** {@code queztl start}: starts stopped VMs. */
@Command(
        name = "start",
        description = {
            "Starts stopped persistent VMs, with the same options and with their disks as they were left."
        },
        mixinStandardHelpOptions = true)
final class StartCommand extends StoredVmCommand {
    StartCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    String run(VmRef vm) throws IOException, InterruptedException {
        node().start(vm.persistentId(), io.err()::println);
        return vm.name();
    }
}
