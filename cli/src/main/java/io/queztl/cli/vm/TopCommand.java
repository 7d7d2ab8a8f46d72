package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl top}: the host CPU and memory that VMs use. */
@Command(
        name = "top",
        description = {
            "Shows the host CPU (100 %% is one core) and memory that running VMs use. On a terminal,"
                    + " it refreshes until Ctrl-C."
        },
        mixinStandardHelpOptions = true)
final class TopCommand extends NodeCommand {
    @Option(
            names = {"-d", "--delay"},
            paramLabel = "SECONDS",
            description = "time between two refreshes (default: ${DEFAULT-VALUE})")
    private int delay = 2;

    @Option(
            names = "--once",
            description = "print one table, which is the default without a terminal")
    private boolean once;

    TopCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        LoadView view = new LoadView(node(), false);
        view.show(
                io,
                delay,
                !once && io.onTerminal(),
                (loads, out) -> view.table(loads, home).print(out));
        return 0;
    }
}
