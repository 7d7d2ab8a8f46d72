package io.queztl.cli.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListOptions;
import io.queztl.cli.common.Table;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl backup} and its subcommands. */
@Command(
        name = "backup",
        description = {
            "Backs VMs up with their volumes, image and kernel, and restores them on any host.",
            "A PLACE is a folder, or restic:REPOSITORY for S3 and encryption."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class BackupCommands extends CommandGroup {
    private BackupCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new BackupCommands())
                .addSubcommand(new Create(home, io))
                .addSubcommand(new Restore(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Verify(home, io))
                .addSubcommand(new Prune(home, io))
                .addSubcommand(new Rm(home, io))
                .addSubcommand(new ScheduleCommand(home, io));
    }

    /** A command on the backups that a place has. */
    abstract static class OnPlace extends BackupCommand {
        @Option(names = "--from", required = true, paramLabel = "PLACE", description = PLACE)
        private String from = "";

        OnPlace(Home home, HostIo io) {
            super(home, io);
        }

        final BackupPlace place() {
            return BackupPlace.parse(from, home);
        }
    }

    @Command(
            name = "create",
            description = "Backs a running or stopped VM up, and prints the backup's name.",
            mixinStandardHelpOptions = true)
    static final class Create extends BackupCommand {
        @Parameters(arity = "0..1", paramLabel = "VM", description = "a persistent VM")
        private @Nullable String vm;

        @Option(names = "--to", required = true, paramLabel = "PLACE", description = PLACE)
        private String to = "";

        @Option(names = "--full", description = "store everything again, not only the changes")
        private boolean full;

        @Option(
                names = "--cluster",
                description =
                        "instead of a VM: the cluster's settings, node labels, networks, groups and tokens")
        private boolean cluster;

        Create(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            if (cluster == (vm != null)) {
                throw CommandException.usage(
                        "expected either a VM or --cluster; see 'queztl backup create --help'.");
            }
            BackupPlace place = BackupPlace.parse(to, home);
            BackupInfo backup =
                    vm == null
                            ? backups().createOfCluster(place)
                            : backups().create(vm, place, full, io.err()::println);
            io.lines().println(backup.name());
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "restore",
            description = {
                "Creates a stopped VM on this node from a backup, and prints its name.",
                "The backup of a cluster is applied to this node's cluster."
            },
            mixinStandardHelpOptions = true)
    static final class Restore extends OnPlace {
        @Parameters(paramLabel = "BACKUP", description = "as 'queztl backup ls' lists it")
        private String backup = "";

        @Option(names = "--name", paramLabel = "NAME", description = "another name for the VM")
        private @Nullable String name;

        Restore(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            if (backups().restore(backup, place(), name, io.err()::println) instanceof String vm) {
                io.lines().println(vm);
            }
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "ls",
            description = "Lists the backups in a place.",
            mixinStandardHelpOptions = true)
    static final class Ls extends OnPlace {
        @Mixin private ListOptions form = new ListOptions();

        Ls(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            List<BackupInfo> all = backups().list(place());
            if (form.quiet) {
                all.forEach(each -> io.lines().println(each.name()));
            } else if (form.json) {
                printJson(all);
            } else {
                Table table =
                        new Table()
                                .left("NAME", 24)
                                .left("VM", 12)
                                .left("TAKEN", 20)
                                .right("SIZE", 6)
                                .right("ADDED", 6)
                                .apart("STATE");
                for (BackupInfo each : all) {
                    table.add(
                            each.name(),
                            each.vm(),
                            inSeconds(each.taken()),
                            Table.size(each.bytes()),
                            Table.size(each.addedBytes()),
                            each.damaged() == null ? each.state() : "damaged: " + each.damaged());
                }
                table.print(io.lines());
            }
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "verify",
            description = "Reads all data of backups, and checks it.",
            mixinStandardHelpOptions = true)
    static final class Verify extends OnPlace {
        @Parameters(paramLabel = "BACKUP", description = "the backups; default: all")
        private List<String> names = new ArrayList<>();

        Verify(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            int status = ExitStatus.OK;
            for (BackupInfo each : backups().verify(names, place())) {
                if (each.damaged() == null) {
                    io.lines().println(each.name() + " is intact");
                } else {
                    status =
                            io.fail(
                                    ErrorCode.BAD_IMAGE,
                                    "backup '%s' is damaged: %s; take a new one with --full."
                                            .formatted(each.name(), each.damaged()));
                }
            }
            return status;
        }
    }

    @Command(
            name = "prune",
            description =
                    "Deletes the backups of each VM that no --keep option keeps, and prints their names.",
            mixinStandardHelpOptions = true)
    static final class Prune extends OnPlace {
        @Parameters(arity = "0..1", paramLabel = "VM", description = "only those of this VM")
        private @Nullable String vm;

        @Mixin private RetentionOptions keep = new RetentionOptions();

        @Option(names = "--dry-run", description = "only print the names")
        private boolean dryRun;

        Prune(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            if (!(keep.retention() instanceof Retention retention)) {
                throw CommandException.usage(
                        "no backups to keep are given; add an option such as --keep-last 7.");
            }
            backups()
                    .prune(vm, place(), retention, dryRun, io.err()::println)
                    .forEach(io.lines()::println);
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "rm",
            description = "Deletes backups; all others stay complete.",
            mixinStandardHelpOptions = true)
    static final class Rm extends OnPlace {
        @Parameters(arity = "1..*", paramLabel = "BACKUP", description = "the backups")
        private List<String> names = new ArrayList<>();

        Rm(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            backups().remove(names, place(), io.err()::println);
            names.forEach(io.lines()::println);
            return ExitStatus.OK;
        }
    }
}
