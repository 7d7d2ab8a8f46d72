package io.queztl.cli.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.Durations;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.runner.ExitStatus;
import java.time.Duration;
import java.util.ArrayList;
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
            "Has the daemons back VMs up, now and then regularly.",
            "It changes no other schedule, and its --keep options delete only its own backups. Without arguments, lists the schedules and their last results."
        },
        mixinStandardHelpOptions = true)
final class ScheduleCommand extends BackupCommand {
    @Parameters(
            paramLabel = "VM",
            description = "persistent VMs; the schedule follows them through a rename")
    private List<String> vms = new ArrayList<>();

    @Mixin private LabelOptions choice = new LabelOptions();

    @Option(names = "--cluster", description = "the cluster's configuration")
    private boolean cluster;

    @Option(names = "--to", paramLabel = "PLACE", description = PLACE)
    private @Nullable String to;

    @Option(
            names = "--every",
            paramLabel = "DURATION",
            description = "the time between two backups, such as 30m or 24h")
    private @Nullable String every;

    @Mixin private RetentionOptions keep = new RetentionOptions();

    @Option(
            names = "--verify-every",
            paramLabel = "DURATION",
            description =
                    "the time between two verifications of the VMs' backups (default: 168h); 0s for none")
    private @Nullable String verifyEvery;

    @Option(names = "--name", paramLabel = "NAME", description = "the schedule's name")
    private @Nullable String name;

    @Option(
            names = "--replace",
            description = "change the schedule of --name, or else that for the same VMs and place")
    private boolean replace;

    @Option(
            names = "--off",
            description = "remove the schedules of these VMs, or that of --name; backups stay")
    private boolean off;

    @Option(names = "--json", description = "print the list as a JSON array")
    private boolean json;

    ScheduleCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws InterruptedException {
        boolean selects = !vms.isEmpty() || !choice.isEmpty() || cluster;
        boolean bare = every == null && verifyEvery == null && keep.given() == null && !replace;
        boolean removes = off && bare && !json;
        BackupPlace place = to == null ? null : BackupPlace.parse(to, home);
        if (!selects && bare && !off && place == null && name == null) {
            list();
        } else if (removes && selects && name == null) {
            backups().removeSchedules(choice.with(vms, cluster), place, io.err()::println);
        } else if (removes && !selects && name != null && place == null) {
            backups().removeSchedule(name, io.err()::println);
        } else if (selects && place != null && every != null && !off && !json) {
            backups()
                    .setSchedule(
                            new ScheduleRequest(
                                    name,
                                    choice.with(vms, cluster),
                                    place,
                                    seconds("--every", every),
                                    keep.given(),
                                    verifyEvery == null
                                            ? null
                                            : seconds("--verify-every", verifyEvery),
                                    replace),
                            io.err()::println);
        } else {
            throw CommandException.usage(
                    "expected VMs with --to and --every, VMs or --name with --off, or nothing for the list; see 'queztl backup schedule --help'.");
        }
        return ExitStatus.OK;
    }

    private static long seconds(String option, String text) {
        if (Durations.parse(text) instanceof Duration interval
                && (interval.isZero() || interval.toSeconds() > 0)) {
            return interval.toSeconds();
        }
        throw CommandException.usage(
                "invalid %s '%s'; expected a duration such as 30m or 24h.".formatted(option, text));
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
                        .apart("KEEP")
                        .apart("VERIFIED")
                        .onlyIf(all.stream().anyMatch(each -> each.verifyEverySeconds() != null))
                        .apart("SCHEDULE")
                        .apart("PROBLEM");
        for (ScheduleInfo each : all) {
            String interval =
                    Duration.ofSeconds(each.everySeconds())
                            .toString()
                            .substring("PT".length())
                            .toLowerCase(Locale.ROOT);
            table.add(
                    each.vm(),
                    interval,
                    inSeconds(each.succeeded()),
                    each.place(),
                    each.keep() instanceof Retention retention ? retention.nonZero() : "all",
                    inSeconds(each.verified()),
                    each.schedule(),
                    each.problem());
        }
        table.print(io.lines());
    }
}
