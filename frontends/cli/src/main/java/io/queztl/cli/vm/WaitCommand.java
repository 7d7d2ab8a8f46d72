package io.queztl.cli.vm;

import io.queztl.api.VmRef;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.util.Objects;
import picocli.CommandLine.Command;

/** {@code queztl wait}. */
@Command(
        name = "wait",
        description = "Waits until persistent VMs have ended, and prints their exit statuses.",
        mixinStandardHelpOptions = true)
final class WaitCommand extends StoredVmCommand {
    WaitCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    String run(VmRef vm) throws InterruptedException {
        return Objects.toString(node().await(vm.persistentId()).status(), "0");
    }
}
