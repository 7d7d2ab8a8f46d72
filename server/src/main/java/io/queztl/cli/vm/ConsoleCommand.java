package io.queztl.cli.vm;

import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl console}: the terminal of a VM in the background. */
@Command(
        name = "console",
        description = {
            "Shows the terminal of a VM that runs in the background, and types on it. Ctrl-A x leaves"
                    + " it; the VM runs on."
        },
        mixinStandardHelpOptions = true)
final class ConsoleCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    ConsoleCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        ConsoleView.show(vm, io);
        return 0;
    }
}
