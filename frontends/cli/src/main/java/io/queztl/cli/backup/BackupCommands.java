package io.queztl.cli.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.VmSelection;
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
import java.util.function.Consumer;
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
                .addSubcommand(new RestoreCommand(home, io))
                .addSubcommand(new FileCommand.ListFiles(home, io))
                .addSubcommand(new FileCommand.Extract(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Verify(home, io))
                .addSubcommand(new Prune(home, io))
                .addSubcommand(new Rm(home, io))
                .addSubcommand(new Protect(home, io))
                .addSubcommand(new Unprotect(home, io))
                .addSubcommand(new ScheduleCommand(home, io))
                .addSubcommand(new Init(home, io));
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
            description = "Backs running or stopped VMs up, and prints the backups' names.",
            mixinStandardHelpOptions = true)
    static final class Create extends BackupCommand {
        @Parameters(paramLabel = "VM", description = "persistent VMs")
        private List<String> vms = new ArrayList<>();

        @Mixin private LabelOptions choice = new LabelOptions();

        @Option(names = "--to", required = true, paramLabel = "PLACE", description = PLACE)
        private String to = "";

        @Option(names = "--full", description = "store everything again, not only the changes")
        private boolean full;

        @Option(
                names = "--cluster",
                description = "the cluster's settings, node labels, networks, groups and tokens")
        private boolean cluster;

        Create(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            VmSelection selection = choice.with(vms, cluster);
            BackupPlace place = BackupPlace.parse(to, home);
            Consumer<BackupInfo> print = backup -> io.lines().println(backup.name());
            if (choice.isEmpty() && vms.isEmpty()) {
                print.accept(backups().createOfCluster(place));
            } else if (choice.isEmpty() && vms.size() == 1 && !cluster) {
                print.accept(backups().create(vms.getFirst(), place, full, io.err()::println));
            } else {
                backups().createAll(selection, place, full, print, io.err()::println);
            }
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "init",
            description = "Creates a place on this node, also one that has been used before.",
            mixinStandardHelpOptions = true)
    static final class Init extends BackupCommand {
        @Parameters(paramLabel = "PLACE", description = PLACE)
        private String place = "";

        Init(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            backups().init(BackupPlace.parse(place, home));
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
                            (each.damaged() == null ? each.state() : "damaged: " + each.damaged())
                                    + (each.protectedByUser() ? ", protected" : ""));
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
            if (!(keep.given() instanceof RetentionChange given)) {
                throw CommandException.usage(
                        "no backups to keep are given; add an option such as --keep-last 7.");
            }
            backups()
                    .prune(vm, place(), given.over(null), dryRun, io.err()::println)
                    .forEach(io.lines()::println);
            return ExitStatus.OK;
        }
    }

    /** A command on backups that are named. */
    abstract static class OnBackups extends OnPlace {
        @Parameters(arity = "1..*", paramLabel = "BACKUP", description = "the backups")
        private List<String> names = new ArrayList<>();

        OnBackups(Home home, HostIo io) {
            super(home, io);
        }

        abstract void apply(List<String> given) throws InterruptedException;

        @Override
        public final Integer call() throws InterruptedException {
            apply(names);
            names.forEach(io.lines()::println);
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "rm",
            description = "Deletes backups; all others stay complete.",
            mixinStandardHelpOptions = true)
    static final class Rm extends OnBackups {
        Rm(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        void apply(List<String> given) throws InterruptedException {
            backups().remove(given, place(), io.err()::println);
        }
    }

    @Command(
            name = "protect",
            description = "Keeps retentions and 'rm' from deleting backups.",
            mixinStandardHelpOptions = true)
    static final class Protect extends OnBackups {
        Protect(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        void apply(List<String> given) throws InterruptedException {
            backups().protect(given, place());
        }
    }

    @Command(
            name = "unprotect",
            description = "Lets backups be deleted again.",
            mixinStandardHelpOptions = true)
    static final class Unprotect extends OnBackups {
        Unprotect(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        void apply(List<String> given) throws InterruptedException {
            backups().unprotect(given, place());
        }
    }
}
