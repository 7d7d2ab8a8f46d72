package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** What operators do with schedules. */
final class ScheduleSteps {
    private ScheduleSteps() {}

    /**
     * Sets a schedule.
     *
     * @param vm a name, or {@link Promise#ALL}
     */
    record Schedule(String vm, Place place, int everySeconds, Keep keep) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Map<String, Object> body = new TreeMap<>(Map.of("everySeconds", everySeconds));
            body.put("place", session.location(place));
            if (!keep.equals(Keep.ALL)) {
                body.put("keep", keep);
            }
            if (vm.equals(Promise.ALL)) {
                body.put("all", true);
                promise(session, vm, session.ask(Role.ADMIN, "POST", "/v1/backup-schedules", body));
            } else if (session.model.named(vm) instanceof Vm found) {
                promise(session, found.id, session.ask(Role.ADMIN, "PUT", path(vm), body));
            }
        }

        private void promise(Session session, String id, Reply reply) {
            if (!session.may(Role.ADMIN)) {
                return;
            }
            end(session, each -> each.place() == place, vm, id, reply);
            Shelf shelf = session.model.shelf(place);
            Shelf.Retention retention = new Shelf.Retention(each -> selects(each, id), keep, null);
            shelf.retentions.add(retention);
            shelf.used |= reply.ok();
            // Nodes that cannot exchange their schedules later order the changes by their dates.
            if (reply.ok() && (!session.site.isCluster() || hasRightClocks(session))) {
                session.model.promises.add(
                        new Promise(vm, id, place, Duration.ofSeconds(everySeconds), retention));
            }
        }

        private boolean selects(Backup backup, String id) {
            return vm.equals(Promise.ALL)
                    || backup.id.equals(id)
                    || backup.vm.equals(vm)
                    || (backup.source instanceof Vm source && source.earlierNames.contains(vm));
        }
    }

    private static boolean hasRightClocks(Session session) {
        return session.site.hosts.stream().allMatch(host -> host.clockError().isZero());
    }

    private static String path(String vm) {
        return "/v1/vms/" + vm + "/backup-schedule";
    }

    /** Forgets the schedules that a request may have replaced or removed. */
    private static void end(
            Session session, Predicate<Promise> among, String name, String id, Reply reply) {
        for (Promise each : List.copyOf(session.model.promises)) {
            if (among.test(each) && (each.name().equals(name) || each.id().equals(id))) {
                session.model.promises.remove(each);
                if (reply.ok()
                        && session.calm
                        && each.name().equals(name)
                        && each.id().equals(id)) {
                    each.retention().until = Instant.now().plus(Shelf.TURN);
                }
            }
        }
    }

    /** Removes the schedules of a VM. */
    record Unschedule(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm found) throws IOException, InterruptedException {
            Reply reply = session.ask(Role.ADMIN, "DELETE", path(vm), null);
            if (session.may(Role.ADMIN)) {
                end(session, _ -> true, vm, found.id, reply);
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
