package io.queztl.cli.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl migrate}. */
@Command(
        name = "migrate",
        description = {
            "Migrates a persistent VM to another node, with its disks and volumes. A running VM"
                    + " keeps running. Ctrl-C cancels.",
            "Without NODE, the VM migrates into a new process on its own node, which upgrades it"
                    + " to the installed Queztl."
        },
        mixinStandardHelpOptions = true)
public final class MigrateCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM, by name or id")
    private String vm = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NODE",
            description = "the target; 'queztl cluster status' lists the nodes")
    private @Nullable String node;

    @Option(names = "--check", description = "only check that the migration is possible")
    private boolean check;

    @Mixin private TransferOptions transfer = new TransferOptions();

    @Option(names = "--cancel", description = "cancel the VM's migration")
    private boolean cancel;

    @Option(
            names = "--force",
            description =
                    "with --cancel: resume the VM at the source although the target does not"
                            + " answer; what it has done at the target is lost")
    private boolean force;

    @Option(names = "--json", description = "print the result as JSON")
    private boolean json;

    /** Creates the command. */
    public MigrateCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (force && !cancel) {
            throw CommandException.usage("--force applies only to --cancel; leave it out.");
        }
        if (cancel && (node != null || check || json || transfer.given())) {
            throw CommandException.usage("--cancel takes only the VM's name and --force.");
        }
        MigrationOptions options = transfer.options(check);
        MigrationService service = Nodes.direct(home).migrations();
        if (!cancel) {
            return migrate(service, options);
        }
        if (force) {
            service.forceCancel(vm);
        } else {
            service.cancel(vm);
        }
        io.lines().println(vm);
        return ExitStatus.OK;
    }

    private int migrate(MigrationService service, MigrationOptions options)
            throws IOException, InterruptedException {
        ProgressView view = new ProgressView(io);
        try (CancelOnExit progress = new CancelOnExit(service, view)) {
            MigrationResult result;
            try (view) {
                result = service.migrate(vm, node, options, check ? _ -> {} : progress);
            } catch (CommandException e) {
                if (progress.exiting()) {
                    return io.fail(e.code(), e.getMessage());
                }
                throw e;
            }
            print(result);
        }
        return ExitStatus.OK;
    }

    private void print(MigrationResult result) {
        if (json) {
            io.lines().println(Json.write(RpcJson.of(home).write(result)));
        } else {
            io.lines().println(result.summary(check));
        }
        result.warn(io.err()::println);
    }
}
