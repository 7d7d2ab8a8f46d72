package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl console}: the terminal of a VM in the background. */
@Command(
        name = "console",
        description = {
            "Connects to the terminal of a background VM. Ctrl-A x disconnects and leaves the VM running."
        },
        mixinStandardHelpOptions = true)
final class ConsoleCommand extends NodeCommand {

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    ConsoleCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException {
        ConsoleView.show(node(), vm, io);
        return 0;
    }
}
