package io.queztl.cli.vm;

import io.queztl.api.StopOptions;
import io.queztl.api.VmRef;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl restart}. */
@Command(
        name = "restart",
        description = "Stops persistent VMs and starts them again.",
        mixinStandardHelpOptions = true)
final class RestartCommand extends StoredVmCommand {
    @Option(
            names = {"-t", "--time", "--timeout"},
            paramLabel = "SECONDS",
            description = "force stop a VM that has not ended by then (default: ${DEFAULT-VALUE})")
    private int timeout = StopOptions.DEFAULT_GRACE_SECONDS;

    RestartCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    String run(VmRef vm) throws IOException, InterruptedException {
        node().stop(vm.persistentId(), StopOptions.within(timeout));
        node().start(vm.persistentId(), io.err()::println);
        return vm.name();
    }
}
