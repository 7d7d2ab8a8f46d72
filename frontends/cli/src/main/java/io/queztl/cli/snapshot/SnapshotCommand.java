package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.EachName;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.access.AuditText;
import io.queztl.store.access.OwnerAudit;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot}: saves a running VM. Its subcommands manage snapshots. */
@Command(
        name = "snapshot",
        description = {
            "Saves a running VM: memory, devices and disks. The VM keeps running.",
            "'queztl restore' starts VMs from the snapshot, or rolls this one back."
        },
        mixinStandardHelpOptions = true)
public final class SnapshotCommand implements Callable<Integer> {
    private final Home home;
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
            description = "the name of the snapshot (default: the VM's name and a number)")
    private @Nullable String snapshot;

    @Option(
            names = "--full",
            description =
                    "write a full snapshot (default: only the changes since the previous one)")
    private boolean full;

    private SnapshotCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    /** Returns the command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new SnapshotCommand(home, io))
                .addSubcommand(new SnapshotLsCommand(home, io))
                .addSubcommand(new SnapshotInspectCommand(home, io))
                .addSubcommand(new SnapshotCheckCommand(home, io))
                .addSubcommand(new SnapshotExportCommand(home, io))
                .addSubcommand(new SnapshotImportCommand(home, io))
                .addSubcommand(new SnapshotMergeCommand(home, io))
                .addSubcommand(new Rm(home, io));
    }

    @Override
    public Integer call() {
        if (vm == null) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "missing VM name: 'queztl snapshot NAME' saves a VM, and 'queztl snapshot ls' lists the snapshots.");
        }
        String name = Nodes.of(home).snapshots().take(vm, snapshot, full).name();
        OwnerAudit.ofCommand(home).done("snapshot.take", AuditText.vmName(home, vm) + " " + name);
        io.lines().println(name);
        return ExitStatus.OK;
    }

    /** Deletes snapshots. */
    @Command(
            name = "rm",
            description = "Deletes snapshots. VMs that were restored from them are not affected.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "SNAPSHOT", arity = "1..*", description = "the snapshots")
        private List<String> names = List.of();

        Rm(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return EachName.run(io, names, Nodes.of(home).snapshots()::remove);
        }
    }
}
