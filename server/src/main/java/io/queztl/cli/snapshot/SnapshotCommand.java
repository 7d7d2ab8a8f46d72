package io.queztl.cli.snapshot;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.EachName;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot}: saves a VM while it runs; below it, what is done with snapshots. */
@Command(
        name = "snapshot",
        description = {
            "Saves a running VM: memory, devices and disks. It runs on meanwhile.",
            "'queztl restore' goes on from there, as often as you like."
        },
        mixinStandardHelpOptions = true)
public final class SnapshotCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "NAME",
            description = "the VM; 'queztl ps' lists them")
    private @Nullable String vm;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "SNAPSHOT",
            description = "what to call the snapshot (default: the VM's name and a number)")
    private @Nullable String snapshot;

    @Option(
            names = "--full",
            description =
                    "write all of it, also what the snapshot before it has (default: only what has"
                            + " changed since)")
    private boolean full;

    private SnapshotCommand(HostIo io) {
        this.io = io;
    }

    /** With the commands below it. */
    public static CommandLine line(HostIo io) {
        return new CommandLine(new SnapshotCommand(io))
                .addSubcommand(new SnapshotLsCommand(io))
                .addSubcommand(new SnapshotInspectCommand(io))
                .addSubcommand(new SnapshotCheckCommand(io))
                .addSubcommand(new SnapshotExportCommand(io))
                .addSubcommand(new SnapshotImportCommand(io))
                .addSubcommand(new SnapshotMergeCommand(io))
                .addSubcommand(new Rm(io));
    }

    @Override
    public Integer call() {
        if (vm == null) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "no VM is named: 'queztl snapshot NAME' saves it, 'queztl snapshot ls' lists"
                            + " what is saved.");
        }
        if (snapshot != null) {
            SnapshotStore.checkName(snapshot);
        }
        try (ControlClient client = Vms.of(Home.current()).connect(vm)) {
            Operation.Taken taken = Operations.ask(client, new Operation.Snapshot(snapshot, full));
            io.lines().println(taken.name());
        }
        return ExitStatus.OK;
    }

    /** Deletes snapshots. */
    @Command(
            name = "rm",
            description = "Deletes snapshots. VMs that have begun there go on.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "SNAPSHOT", arity = "1..*")
        private List<String> names = List.of();

        Rm(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return EachName.run(io, names, SnapshotStore.of(Home.current())::remove);
        }
    }
}
