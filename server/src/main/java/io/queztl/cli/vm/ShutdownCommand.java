package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl shutdown}: the guest's agent switches it off. */
@Command(
        name = "shutdown",
        description = "Has the agent in a running VM's guest shut it down, and waits for the end.",
        mixinStandardHelpOptions = true)
final class ShutdownCommand extends VmCommand<Operation.Done> {
    @Option(
            names = "--wait",
            paramLabel = "SECONDS",
            description = "how long to wait for the end (default: ${DEFAULT-VALUE})")
    private int wait = 60;

    ShutdownCommand(HostIo io) {
        super(io);
    }

    @Override
    Operation<Operation.Done> operation() {
        return new Operation.Shutdown();
    }

    @Override
    int show(Operation.Done result, ControlClient client) {
        if (!client.awaitEnd(wait)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM '%s' has not ended within %d s; 'queztl stop --force %s' ends it."
                            .formatted(vm(), wait, vm()));
        }
        return ExitStatus.OK;
    }
}
