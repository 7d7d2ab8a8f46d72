package io.queztl.cli.vm;

import io.queztl.api.StopOptions;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl shutdown}: shuts a guest down through its agent. */
@Command(
        name = "shutdown",
        description =
                "Shuts a running VM down through the agent in its guest, and waits until it ends.",
        mixinStandardHelpOptions = true)
final class ShutdownCommand extends VmCommand {
    @Option(
            names = "--wait",
            paramLabel = "SECONDS",
            description = "how long to wait for the VM to end (default: ${DEFAULT-VALUE})")
    private int wait = 60;

    ShutdownCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws InterruptedException {
        return StopCommand.stop(
                node(), vm, StopOptions.graceful(StopOptions.Request.SHUTDOWN, wait));
    }
}
