package io.queztl.cli.vm;

import io.queztl.base.process.HostIo;
import io.queztl.node.Ends;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import picocli.CommandLine.Command;

/** {@code queztl wait}. */
@Command(
        name = "wait",
        description = "Waits until VMs of 'queztl run -d' have ended, and prints their statuses.",
        mixinStandardHelpOptions = true)
final class WaitCommand extends StoredVmCommand {
    WaitCommand(HostIo io) {
        super(io);
    }

    @Override
    int run(StoredVm vm) throws InterruptedException {
        Ends.await(vm, Long.MAX_VALUE);
        VmRun run = vm.run();
        say(run == null || run.status() == null ? "0" : run.status().toString());
        return 0;
    }
}
