package io.queztl.cli.migration;

import io.queztl.api.Node;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl volume move}. */
@Command(
        name = "move",
        description =
                "Moves a volume that no VM uses to a node of the cluster, and prints its name.",
        mixinStandardHelpOptions = true)
public final class VolumeMoveCommand implements Callable<Integer> {
    private final HostIo io;
    private final Node node;

    @Parameters(index = "0", paramLabel = "NAME", description = "name of a volume")
    private String name = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NODE",
            description = "the target (default: this node)")
    private @Nullable String target;

    /** Creates the command. */
    public VolumeMoveCommand(HostIo io, Node node) {
        this.io = io;
        this.node = node;
    }

    @Override
    public Integer call() {
        try (ProgressView view = new ProgressView(io)) {
            node.volumes().move(name, target, view);
        }
        io.lines().println(name);
        return ExitStatus.OK;
    }
}
