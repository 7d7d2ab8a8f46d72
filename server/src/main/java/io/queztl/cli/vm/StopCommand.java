package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.Ends;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl stop}: the power button, or the plug. */
@Command(
        name = "stop",
        description = {
            "Presses the power button of a running VM and waits for its end. The command of an image"
                    + " or of --exec gets SIGTERM or its stop signal, and SIGKILL 10 s later."
        },
        mixinStandardHelpOptions = true)
final class StopCommand extends VmCommand<Operation.Done> {
    @Option(names = "--force", description = "pull the plug: what is not on disk is lost")
    private boolean force;

    @Option(
            names = "--wait",
            paramLabel = "SECONDS",
            description =
                    "how long to wait for the end (default: ${DEFAULT-VALUE}); with 0, not at all")
    private int wait = 60;

    @Option(
            names = {"-t", "--time", "--timeout"},
            paramLabel = "SECONDS",
            description = "pull the plug if it has not ended by then")
    private @Nullable Integer patience;

    @Parameters(index = "1..*", arity = "0..*", paramLabel = "NAME", description = "further VMs")
    private List<String> others = new ArrayList<>();

    StopCommand(HostIo io) {
        super(io);
    }

    @Override
    List<String> others() {
        return others;
    }

    @Override
    int ask() throws IOException {
        Vms vms = Vms.of(Home.current());
        StoredVm kept = vms.store().find(vm());
        if (kept == null || vms.unreachable(kept) == null) {
            return super.ask();
        }
        if (!force && patience == null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the control socket of the VM '%s' is gone; 'queztl stop --force %s' ends it."
                            .formatted(vm(), vm()));
        }
        try {
            Ends.stop(vms, kept, 0);
            return ExitStatus.OK;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    @Override
    Operation<Operation.Done> operation() {
        return new Operation.Stop(force);
    }

    @Override
    int show(Operation.Done result, ControlClient client) {
        if (patience != null) {
            if (!client.awaitEnd(Math.max(patience, 0))) {
                unplug();
            }
            return ExitStatus.OK;
        }
        if (wait > 0 && !client.awaitEnd(wait)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM '%s' has not ended within %d s of its power button; 'queztl stop --force %s' ends it."
                            .formatted(vm(), wait, vm()));
        }
        return ExitStatus.OK;
    }

    private void unplug() {
        try (ControlClient plug = Vms.of(Home.current()).connect(vm())) {
            Operations.ask(plug, new Operation.Stop(true));
            plug.awaitEnd(Operation.ANSWER_SECONDS);
        } catch (CommandException e) {
            // It has ended at last.
        }
    }
}
