package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/** What operators do with schedules. */
final class ScheduleSteps {
    private ScheduleSteps() {}

    /**
     * Sets a schedule.
     *
     * @param vm a name, or {@link Promise#ALL}
     * @param replace else it is one more
     */
    record Schedule(String vm, Place place, int everySeconds, Keep keep, boolean replace)
            implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Map<String, Object> body = new TreeMap<>(Map.of("everySeconds", everySeconds));
            body.put("place", session.location(place));
            if (!keep.equals(Keep.ALL)) {
                body.put("keep", keep);
            }
            if (replace) {
                body.put("replace", true);
            }
            if (vm.equals(Promise.ALL)) {
                body.put("all", true);
                set(session, vm, body);
            } else if (session.model.named(vm) instanceof Vm found) {
                body.put("vms", List.of(found.id));
                set(session, found.id, body);
            }
        }

        private void set(Session session, String id, Object body)
                throws IOException, InterruptedException {
            Shelf shelf = session.model.shelf(place);
            Set<String> older = replace ? Set.of() : Set.copyOf(shelf.backups.keySet());
            Reply reply = session.ask(Role.ADMIN, "POST", "/v1/backup-schedules", body);
            if (!session.may(Role.ADMIN) || (reply.isFinal() && !reply.ok())) {
                return;
            }
            String name = reply.text("name");
            if (replace) {
                end(
                        session,
                        each ->
                                reply.ok()
                                        ? each.schedule().equals(name)
                                        : each.place() == place && mayBeFor(session, each, id),
                        reply.ok());
            }
            Predicate<Backup> own =
                    each ->
                            !older.contains(each.name)
                                    && (reply.ok()
                                            ? each.schedule.equals(name)
                                            : !each.schedule.isEmpty());
            Shelf.Retention retention = new Shelf.Retention(own, keep, null);
            shelf.retentions.add(retention);
            shelf.used |= reply.ok();
            if (reply.ok()) {
                session.model.promises.add(
                        new Promise(name, id, place, Duration.ofSeconds(everySeconds), retention));
            }
        }
    }

    /** The schedule of a deleted VM goes by that VM's name, or has passed to a restored VM. */
    private static boolean mayBeFor(Session session, Promise promise, String id) {
        return promise.id().equals(id)
                || (session.model.vms.get(promise.id()) instanceof Vm vm
                        && (vm.fate != Vm.Fate.STAYS || !session.calm));
    }

    /**
     * Forgets the schedules that a request may have replaced or removed.
     *
     * @param certain it has, so their retentions end
     */
    private static void end(Session session, Predicate<Promise> ended, boolean certain) {
        for (Promise each : List.copyOf(session.model.promises)) {
            if (ended.test(each)) {
                session.model.promises.remove(each);
                if (certain && session.calm) {
                    each.retention().until = Instant.now().plus(Shelf.TURN);
                }
            }
        }
    }

    /** Removes the schedules of a VM. */
    record Unschedule(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm found) throws IOException, InterruptedException {
            Reply reply =
                    session.ask(Role.ADMIN, "DELETE", found.path() + "/backup-schedule", null);
            if (session.may(Role.ADMIN)) {
                end(session, each -> each.id().equals(found.id), reply.ok());
                end(session, each -> mayBeFor(session, each, found.id), false);
            }
        }
    }

    /** Waits until each schedule has a recent backup of each of its VMs, or shows a problem. */
    record Await() implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            if (!session.model.promises.isEmpty()
                    && session.host.isReachable()
                    && session.site.hosts.stream()
                            .allMatch(host -> host.isReachable() || !host.isOn())) {
                session.outcomes.add("checked");
                new ScheduleCheck(session).run();
            }
        }
    }
}
