package io.queztl.e2e.operation;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Checks that what the schedules promise happens, or that a problem is shown. */
final class ScheduleCheck {
    /** Versions differ in whether they date a success by its start or its end. */
    private static final Duration BACKUP = Duration.ofMinutes(2);

    private final Session session;
    private final Instant begun = Instant.now();
    private final Map<Duty, Violation> open = new LinkedHashMap<>();

    private record Duty(Promise promise, Vm vm) {}

    ScheduleCheck(Session session) {
        this.session = session;
    }

    void run() throws IOException, InterruptedException {
        for (Promise promise : session.model.promises) {
            for (Vm vm : session.model.existing()) {
                if (promise.covers(vm) && vm.fate == Vm.Fate.STAYS && vm.names.size() == 1) {
                    open.put(new Duty(promise, vm), new Violation(Rule.SCHEDULE_SILENT, "no list"));
                }
            }
        }
        Wait.until(session.observer.patience, this::poll);
        session.model.violations.addAll(open.values());
    }

    /** Returns whether to stop waiting. */
    private boolean poll() throws IOException, InterruptedException {
        session.site.expireLocks();
        Reply listed = session.host.get("/v1/backup-schedules");
        if (!listed.ok()) {
            return false;
        }
        for (Place place :
                open.keySet().stream().map(duty -> duty.promise().place()).distinct().toList()) {
            session.observer.place(place);
        }
        if (session.calm) {
            listed.body().forEach(this::requireCovered);
        }
        for (Duty duty : List.copyOf(open.keySet())) {
            open.compute(duty, (_, _) -> judge(duty, listed.body()));
        }
        // A single host lists what it will do at once.
        return open.isEmpty()
                || (!session.site.isCluster()
                        && open.values().stream()
                                .allMatch(each -> each.rule() == Rule.SCHEDULE_LOST));
    }

    /** Only a VM from a backup may take over the schedule of another. */
    private void requireCovered(JsonNode entry) {
        for (Promise promise : session.model.promises) {
            if (promise.schedule().equals(entry.path("schedule").asString(""))
                    && session.model.vms.get(entry.path("id").asString()) instanceof Vm vm
                    && vm.original
                    && !promise.covers(vm)) {
                session.model.violated(Rule.WRONG_VM, "%s was not set for %s", entry, vm);
            }
        }
    }

    private @Nullable Violation judge(Duty duty, JsonNode listed) {
        Promise promise = duty.promise();
        String what = "the schedule of %s to %s".formatted(duty.vm(), promise.place());
        Violation violation = new Violation(Rule.SCHEDULE_LOST, what + " is not in " + listed);
        for (JsonNode entry : listed) {
            if (entry.path("id").asString().equals(duty.vm().id)
                    && entry.path("place").asString().equals(session.location(promise.place()))
                    && entry.path("schedule").asString("").equals(promise.schedule())
                    && entry.path("everySeconds").asLong() == promise.every().toSeconds()) {
                if (!(judgeEntry(duty, entry) instanceof Rule rule)) {
                    return null;
                }
                violation = new Violation(rule, what + " is " + entry);
            }
        }
        // The node of a VM without a record is the only one that knows it.
        return session.site.host(duty.vm().node).isOn() || violation.rule() != Rule.SCHEDULE_LOST
                ? violation
                : null;
    }

    private @Nullable Rule judgeEntry(Duty duty, JsonNode entry) {
        Place place = duty.promise().place();
        Duration every = duty.promise().every();
        Storage storage = session.site.storage(place);
        // A verification that has failed is retried only slowly.
        if (entry.has("problem") && !entry.path("problem").asString().startsWith("cannot verify")) {
            // After a failure, a long interval is retried only within minutes.
            boolean excused = !session.calm || !storage.isWell() || every.compareTo(BACKUP) > 0;
            return excused ? null : Rule.SCHEDULE_STUCK;
        }
        if (!entry.has("succeeded")) {
            return Rule.SCHEDULE_SILENT;
        }
        Instant succeeded = Instant.parse(entry.path("succeeded").asString());
        Instant now = session.site.host(duty.vm().node).now();
        Instant due = now.minus(Duration.between(begun, Instant.now())).minus(every);
        if (succeeded.isBefore(due) || succeeded.isAfter(now)) {
            return Rule.SCHEDULE_SILENT;
        }
        Shelf shelf = session.model.shelf(place);
        Clocks clocks = session.site.clocks;
        Instant earliest = succeeded.minus(BACKUP);
        boolean stored =
                shelf.backups.values().stream()
                        .filter(each -> each.id.equals(duty.vm().id))
                        .map(each -> each.taken)
                        .anyMatch(taken ->
                                (taken.isAfter(earliest) && !taken.isAfter(now))
                                        // The clock was changed after the backup had begun.
                                        || clocks.when(taken).isAfter(clocks.when(succeeded)));
        boolean deleted = shelf.deletion.isAfter(clocks.when(earliest));
        return stored || deleted || !storage.isReadable() ? null : Rule.SCHEDULE_UNTRUE;
    }
}
