package io.queztl.cluster.backup;

import io.queztl.api.backup.ScheduleInfo;
import io.queztl.store.backup.ScheduleBook;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A schedule, for one of the things that it selects.
 *
 * @param change identifies the last change of the schedule
 */
record Duty(String schedule, String change, ScheduleBook.Plan plan, Target target) {
    /** Returns what the schedules in a book have to do for some targets. */
    static List<Duty> of(ScheduleBook book, List<Target> targets) {
        List<Duty> duties = new ArrayList<>();
        book.plans()
                .forEach((name, plan) ->
                        targets.stream()
                                .filter(target -> target.isIn(plan))
                                .map(target -> new Duty(name, book.change(name), plan, target))
                                .forEach(duties::add));
        return duties;
    }

    String key() {
        return schedule + "/" + target.id();
    }

    ScheduleInfo info(
            @Nullable Instant succeeded, @Nullable Instant verified, @Nullable String problem) {
        return new ScheduleInfo(
                target.name(),
                target.id(),
                plan.place().toString(),
                plan.everySeconds(),
                plan.keep(),
                succeeded,
                problem,
                schedule,
                plan.selection(),
                plan.verifyEverySeconds() == 0 ? null : plan.verifyEverySeconds(),
                verified);
    }
}
