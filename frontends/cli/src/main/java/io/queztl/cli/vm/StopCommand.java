package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl stop}: presses the power button, or force stops. */
@Command(
        name = "stop",
        description = {
            "Presses the power button of a running VM and waits until it ends. The command of an image"
                    + " or of --exec receives SIGTERM or its stop signal, and SIGKILL 10 s later."
        },
        mixinStandardHelpOptions = true)
final class StopCommand extends VmCommand {
    @Option(names = "--force", description = "stop at once; data that is not on disk is lost")
    private boolean force;

    @Option(
            names = "--kill",
            description = "send the command SIGKILL, and let the guest flush its disks")
    private boolean kill;

    @Option(
            names = "--wait",
            paramLabel = "SECONDS",
            description =
                    "how long to wait for the VM to end (default: ${DEFAULT-VALUE}); 0 does not wait")
    private int wait = 60;

    @Option(
            names = {"-t", "--time", "--timeout"},
            paramLabel = "SECONDS",
            description = "force stop the VM if it has not ended by then")
    private @Nullable Integer timeout;

    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    StopCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    int run(String vm) throws InterruptedException {
        StopOptions how;
        if (force) {
            how = StopOptions.FORCE;
        } else if (kill) {
            how = StopOptions.KILL;
        } else if (timeout != null) {
            how = StopOptions.within(timeout);
        } else {
            how = StopOptions.graceful(StopOptions.Request.POWER_BUTTON, wait);
        }
        return stop(node(), vm, how);
    }

    /** Stops a VM; on the command line, a VM that is not running is an error. */
    static int stop(Node node, String vm, StopOptions how) throws InterruptedException {
        if (!node.stop(vm, how)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "VM '%s' is not running.".formatted(vm));
        }
        return ExitStatus.OK;
    }
}
