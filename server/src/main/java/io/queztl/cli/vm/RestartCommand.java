package io.queztl.cli.vm;

import io.queztl.base.process.HostIo;
import io.queztl.node.Ends;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl restart}. */
@Command(
        name = "restart",
        description = "Stops VMs of 'queztl run -d', and starts them again.",
        mixinStandardHelpOptions = true)
final class RestartCommand extends StoredVmCommand {
    @Option(
            names = {"-t", "--time", "--timeout"},
            paramLabel = "SECONDS",
            description = "pull the plug if it has not ended by then (default: ${DEFAULT-VALUE})")
    private int patience = Ends.PATIENCE_SECONDS;

    RestartCommand(HostIo io) {
        super(io);
    }

    @Override
    int run(StoredVm vm) throws IOException, InterruptedException {
        Ends.stop(vms(), vm, patience);
        return again(vm);
    }
}
