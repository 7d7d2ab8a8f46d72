package io.queztl.cli.snapshot;

import io.queztl.api.ForkOptions;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.access.AuditText;
import io.queztl.store.access.OwnerAudit;
import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl fork}: starts copies of a running VM in the background. */
@Command(
        name = "fork",
        description = {
            "Starts copies of a running VM in the background, and prints their names.",
            "They resume from its current state, and are persistent VMs like those of 'run -d'."
        },
        mixinStandardHelpOptions = true)
public final class ForkCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    @Option(
            names = "-n",
            paramLabel = "N",
            description = "the number of copies (default: ${DEFAULT-VALUE})")
    private int copies = 1;

    @Option(
            names = "--name",
            paramLabel = "PREFIX",
            description = "what precedes the number in their names (default: the VM's name)")
    private @Nullable String prefix;

    @Option(names = "--rm", description = "delete each copy and its disks when it ends")
    private boolean autoRemove;

    /** Creates the command. */
    public ForkCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        ForkOptions options = new ForkOptions(copies, prefix, autoRemove);
        Consumer<String> started =
                name -> {
                    io.lines().println(name);
                    OwnerAudit.ofCommand(home)
                            .done("snapshot.fork", AuditText.vmName(home, vm) + " -> " + name);
                };
        Nodes.of(home).snapshots().fork(vm, options, io.err()::println, started);
        return ExitStatus.OK;
    }
}
