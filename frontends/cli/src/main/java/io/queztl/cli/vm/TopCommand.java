package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl top}: the host CPU and memory that VMs use. */
@Command(
        name = "top",
        description = {
            "Shows the host CPU (100 %% is one core) and memory that running VMs use. On a terminal,"
                    + " it refreshes until Ctrl-C.",
            "With a VM that has --nodes: its remote page faults, the time that each node waits, and the hottest pages."
        },
        mixinStandardHelpOptions = true)
final class TopCommand extends NodeCommand {
    @Parameters(arity = "0..1", paramLabel = "VM", description = "a VM on several nodes")
    private @Nullable String vm;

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
        if (vm != null) {
            new NodesView(node(), vm).show(io, delay, !once && io.onTerminal());
            return 0;
        }
        LoadView view = new LoadView(node(), false);
        view.show(
                io,
                delay,
                !once && io.onTerminal(),
                (loads, out) -> view.table(loads, home).print(out));
        return 0;
    }
}
