package io.queztl.cluster.backup;

import io.queztl.api.backup.ScheduleInfo;
import io.queztl.store.backup.BackupWriter;
import io.queztl.store.backup.ScheduleBook;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A schedule, for one of the things that it selects. */
record Duty(String schedule, ScheduleBook.Entry entry, Target target) {
    /** Returns what the schedules in a book have to do for some targets. */
    static List<Duty> of(ScheduleBook book, List<Target> targets) {
        List<Duty> duties = new ArrayList<>();
        new TreeMap<>(book.schedules())
                .forEach((name, entry) ->
                        targets.stream()
                                .filter(target ->
                                        entry.plan() instanceof ScheduleBook.Plan plan
                                                && target.isIn(plan))
                                .forEach(target -> duties.add(new Duty(name, entry, target))));
        return duties;
    }

    ScheduleBook.Plan plan() {
        return Objects.requireNonNull(entry.plan());
    }

    /** Returns what identifies the last change of the schedule. */
    String change() {
        return entry.change();
    }

    /** Returns what stays the same while the schedule and its place do. */
    String series() {
        return Objects.toString(entry.id(), "") + "/" + plan().place().key();
    }

    BackupWriter.Schedule owner() {
        return new BackupWriter.Schedule(schedule, entry.id());
    }

    String key() {
        return schedule + "/" + target.id();
    }

    /**
     * @param names of all VMs, by id
     */
    ScheduleInfo info(
            Map<String, String> names,
            @Nullable Instant succeeded,
            @Nullable Instant verified,
            @Nullable String problem) {
        ScheduleBook.Plan plan = plan();
        return new ScheduleInfo(
                target.name(),
                target.id(),
                plan.place().toString(),
                plan.everySeconds(),
                plan.keep(),
                succeeded,
                problem,
                schedule,
                plan.selection(names),
                plan.verifyEverySeconds() == 0 ? null : plan.verifyEverySeconds(),
                verified);
    }
}
