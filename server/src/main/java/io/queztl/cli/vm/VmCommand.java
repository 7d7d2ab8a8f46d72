package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.Vms;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Parameters;

/**
 * A command to a running VM: options become an {@link Operation}, and its result is shown. {@link
 * VmCommands} lists them all.
 *
 * @param <R> the result
 */
abstract class VmCommand<R extends Record> implements Callable<Integer> {
    /** The streams of the command line. */
    final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    VmCommand(HostIo io) {
        this.io = io;
    }

    /** What is asked of the VM. */
    abstract Operation<R> operation();

    /** Shows the result and gives the exit status; the connection is still open. */
    int show(R result, ControlClient client) throws IOException {
        return 0;
    }

    /** More VMs, for commands that do the same to each. */
    List<String> others() {
        return List.of();
    }

    /** The VM that the command line names, or the one of them whose turn it is. */
    final String vm() {
        return vm;
    }

    @Override
    public final Integer call() throws IOException {
        List<String> others = others();
        if (others.isEmpty()) {
            return ask();
        }
        int status = 0;
        List<String> all = new ArrayList<>(List.of(vm));
        all.addAll(others);
        for (String each : all) {
            vm = each;
            try {
                status = Math.max(status, ask());
            } catch (CommandException e) {
                // The others are still to be asked.
                status = io.fail(e.code(), e.getMessage());
            }
        }
        return status;
    }

    /** Does the command to {@link #vm}. */
    int ask() throws IOException {
        try (ControlClient client = Vms.of(Home.current()).connect(vm)) {
            return show(Operations.ask(client, operation()), client);
        }
    }
}
