package io.queztl.cli.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.Durations;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.runner.ExitStatus;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl backup schedule}. */
@Command(
        name = "schedule",
        description = {
            "Has the daemon back a VM up, now and then regularly.",
            "Without a VM, lists the schedules and their last results."
        },
        mixinStandardHelpOptions = true)
final class ScheduleCommand extends BackupCommand {
    @Parameters(arity = "0..1", paramLabel = "VM", description = "a persistent VM")
    private @Nullable String vm;

    @Option(names = "--to", paramLabel = "PLACE", description = PLACE)
    private @Nullable String to;

    @Option(
            names = "--every",
            paramLabel = "DURATION",
            description = "the time between two backups, such as 30m or 24h")
    private @Nullable String every;

    @Mixin private RetentionOptions keep = new RetentionOptions();

    @Option(names = "--off", description = "remove the VM's schedule; its backups stay")
    private boolean off;

    @Option(names = "--json", description = "print the list as a JSON array")
    private boolean json;

    ScheduleCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws InterruptedException {
        boolean bare = to == null && every == null && keep.retention() == null;
        if (vm == null && bare && !off) {
            list();
        } else if (vm != null && bare && off && !json) {
            backups().schedule(vm, null);
        } else if (vm != null && to != null && every != null && !off && !json) {
            if (!(Durations.parse(every) instanceof Duration interval)) {
                throw CommandException.usage(
                        "invalid --every '%s'; expected a duration such as 30m or 24h."
                                .formatted(every));
            }
            backups()
                    .schedule(
                            vm,
                            new BackupSchedule(
                                    BackupPlace.parse(to, home),
                                    interval.toSeconds(),
                                    keep.retention()));
        } else {
            throw CommandException.usage(
                    "expected a VM with --to and --every, a VM with --off, or no VM for the list; see 'queztl backup schedule --help'.");
        }
        return ExitStatus.OK;
    }

    private void list() throws InterruptedException {
        List<ScheduleInfo> all = backups().schedules(true);
        if (json) {
            printJson(all);
            return;
        }
        Table table =
                new Table()
                        .left("VM", 12)
                        .left("EVERY", 6)
                        .left("LAST BACKUP", 20)
                        .apart("PLACE")
                        .apart("PROBLEM");
        for (ScheduleInfo each : all) {
            String interval =
                    Duration.ofSeconds(each.everySeconds())
                            .toString()
                            .substring("PT".length())
                            .toLowerCase(Locale.ROOT);
            table.add(
                    each.vm(), interval, inSeconds(each.succeeded()), each.place(), each.problem());
        }
        table.print(io.lines());
    }
}
