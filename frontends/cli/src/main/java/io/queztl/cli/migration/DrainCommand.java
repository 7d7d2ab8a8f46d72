package io.queztl.cli.migration;

import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster drain}. */
@Command(
        name = "drain",
        description =
                "Keeps new VMs off a node, and migrates all its VMs to the other nodes, one at a"
                        + " time. Its snapshots and volumes move too. Ctrl-C cancels the current migration and stops.",
        mixinStandardHelpOptions = true)
public final class DrainCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(paramLabel = "NODE", description = "the node to empty")
    private String node = "";

    @Option(names = "--undo", description = "let the node take VMs again; none migrates back")
    private boolean undo;

    @Mixin private TransferOptions transfer = new TransferOptions();

    @Option(names = "--json", description = "print the result as JSON")
    private boolean json;

    /** Creates the command. */
    public DrainCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (undo && (json || transfer.given())) {
            throw CommandException.usage("--undo takes only the node's name.");
        }
        MigrationOptions options = transfer.options(false);
        MigrationService service = Nodes.direct(home).migrations();
        if (undo) {
            service.undrain(node);
            io.lines().println(node);
            return ExitStatus.OK;
        }
        ProgressView view = new ProgressView(io);
        try (CancelOnExit progress = new CancelOnExit(service, view)) {
            DrainResult result;
            try (view) {
                result = service.drain(node, options, progress);
            }
            return print(result);
        }
    }

    private int print(DrainResult result) {
        if (json) {
            io.lines().println(Json.write(RpcJson.of(home).write(result)));
        } else {
            result.migrated().forEach(each -> io.lines().println(each.summary(false)));
            new TreeMap<>(result.moved())
                    .forEach((what, target) ->
                            io.lines()
                                    .println(
                                            "%s moved from %s to %s"
                                                    .formatted(what, node, target)));
        }
        result.warn(node, io.err()::println);
        if (!result.isComplete()) {
            return ErrorCode.CONFLICT.exitStatus();
        }
        if (!json) {
            io.lines().println("%s is drained".formatted(node));
        }
        return ExitStatus.OK;
    }
}
