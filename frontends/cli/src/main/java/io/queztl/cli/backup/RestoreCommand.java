package io.queztl.cli.backup;

import io.queztl.api.backup.RestoreRequest;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl backup restore}. */
@Command(
        name = "restore",
        description = {
            "Creates stopped VMs on this node from backups, and prints their names.",
            "VMs that shared a volume share it again. The backup of a cluster is applied to this node's cluster."
        },
        mixinStandardHelpOptions = true)
final class RestoreCommand extends BackupCommands.OnPlace {
    @Parameters(
            paramLabel = "BACKUP",
            description = "as 'queztl backup ls' lists it, or a VM's name for its newest")
    private List<String> backups = new ArrayList<>();

    @Mixin private LabelOptions choice = new LabelOptions();

    @Option(
            names = "--before",
            paramLabel = "TIME",
            description = "choose no newer backup; such as 2026-03-01 or 2026-03-01T12:00:00Z")
    private @Nullable String before;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "another name; beside its original, the VM is a copy as with --suffix")
    private @Nullable String name;

    @Option(
            names = "--suffix",
            paramLabel = "TEXT",
            description =
                    "make copies with volumes, folders and networks of their own, and without ports")
    private @Nullable String suffix;

    @Option(
            names = "--use-volumes",
            description = "use the volumes that exist as they are, instead of restoring them")
    private boolean useVolumes;

    @Option(
            names = "--start",
            description =
                    "start the VM; of several, those that were running, in the order of their Compose file")
    private boolean start;

    @Option(
            names = "--host-access",
            description =
                    "allow VMs that use folders, sockets or devices of this host; only for backups that you trust")
    private boolean hostAccess;

    @Option(names = "--volume", paramLabel = "VOLUME", description = "only this volume, and no VM")
    private @Nullable String volume;

    RestoreCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws InterruptedException {
        RestoreRequest request =
                new RestoreRequest(
                        backups,
                        choice.labels(),
                        choice.all,
                        RestoreRequest.time(before),
                        name,
                        suffix,
                        useVolumes,
                        start,
                        hostAccess);
        Consumer<String> progress = io.err()::println;
        if (backups.size() != 1 || !request.equals(RestoreRequest.of(backups.getFirst(), name))) {
            if (volume != null) {
                throw CommandException.usage(
                        "--volume takes one backup, and no option but --name and --from.");
            }
            backups().restoreAll(request, place(), progress).forEach(io.lines()::println);
        } else if (volume != null) {
            io.lines()
                    .println(
                            backups()
                                    .restoreVolume(
                                            backups.getFirst(), place(), volume, name, progress));
        } else if (backups().restore(backups.getFirst(), place(), name, progress)
                instanceof String vm) {
            io.lines().println(vm);
        }
        return ExitStatus.OK;
    }
}
