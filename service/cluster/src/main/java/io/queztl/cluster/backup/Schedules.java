package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.backup.BackupResults;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.ScheduleBook.Entry;
import io.queztl.store.backup.ScheduleBook.Plan;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Finds what the schedules have this node do, and lists them. Thread-safe. */
final class Schedules {
    private final VmStore vms;
    private final Members members;
    private final ScheduleStore book;
    private final Results results;
    private final InstantSource clock;

    Schedules(
            VmStore vms,
            Members members,
            ScheduleStore book,
            Results results,
            InstantSource clock) {
        this.vms = vms;
        this.members = members;
        this.book = book;
        this.results = results;
        this.clock = clock;
    }

    /** Returns whether a schedule needs the daemon. */
    boolean any() {
        try {
            return !book.read().plans().isEmpty();
        } catch (CommandException e) {
            return true; // its metrics report that
        }
    }

    /** Returns what this node has to do. */
    List<Duty> duties() {
        upgrade();
        ScheduleBook current = book.read();
        if (current.plans().isEmpty()) {
            return List.of();
        }
        List<Target> targets = new ArrayList<>(Target.of(vms));
        if (members.isFirst()) {
            targets.add(Target.ofCluster(members.clusterId()));
        }
        return Duty.of(current, targets);
    }

    /** Converts the schedules that earlier versions have stored. */
    void upgrade() {
        adoptAll();
        book.bind();
    }

    /** Moves the schedules that builds before 0.5.0 have stored in VMs' folders to the book. */
    private synchronized void adoptAll() {
        for (StoredVm folder : vms.folders()) {
            try {
                if (StoredSchedule.read(folder) instanceof StoredSchedule stored
                        && vms.find(folder.id()) instanceof StoredVm vm
                        && vm.name() != null
                        && vm.isHere()) {
                    adopt(vm, stored);
                    DurableFiles.delete(vm.folder().resolve(StoredSchedule.FILE));
                }
            } catch (IOException e) {
                Log.debug(Schedules.class, "a schedule in a VM's folder", e); // it is listed
            }
        }
    }

    private void adopt(StoredVm vm, StoredSchedule stored) {
        BackupSchedule old = stored.schedule();
        Plan plan =
                new Plan(
                        VmSelection.of(vm.title()),
                        Map.of(vm.title(), vm.id()),
                        old.place(),
                        old.everySeconds(),
                        old.keep(),
                        0,
                        false);
        ScheduleBook current = book.read();
        if (ScheduleEditor.having(current, plan.selection(), plan.place(), members.names())
                .isEmpty()) {
            String name = ScheduleEditor.freeName(current, plan);
            Entry entry = Entry.after(current.schedules().get(name), plan, clock.instant());
            book.merge(ScheduleBook.EMPTY.with(name, entry));
            Target target = new Target(vm.title(), vm.id(), Map.of(), false, null);
            results.record(
                    new Duty(name, entry, target),
                    false,
                    new BackupResults.Progress(stored.succeeded(), stored.problem()));
        }
    }

    /**
     * Lists what this node does, and the schedules that find nothing to do.
     *
     * @param allNodes also what the other members do
     */
    List<ScheduleInfo> list(boolean allNodes, Scheduler scheduler) throws InterruptedException {
        List<ScheduleInfo> all = new ArrayList<>();
        Map<String, String> names = members.names();
        ScheduleBook current;
        try {
            duties().forEach(duty -> all.add(scheduler.info(duty, names)));
            current = book.read();
        } catch (CommandException e) {
            all.add(ScheduleInfo.unreadable("--all", "--all", String.valueOf(e.getMessage())));
            current = ScheduleBook.EMPTY;
        }
        addUnreadable(all);
        if (allNodes) {
            addOtherMembers(current, names, all);
        }
        if (allNodes || members.cluster() == null) {
            addUnmatched(current, names, all);
        }
        // A VM that migrates can be listed twice.
        Map<String, ScheduleInfo> sorted = new TreeMap<>();
        all.forEach(each ->
                sorted.putIfAbsent(each.vm() + " " + each.schedule() + " " + each.id(), each));
        return List.copyOf(sorted.values());
    }

    private void addUnreadable(List<ScheduleInfo> all) {
        for (StoredVm vm : vms.unsorted()) {
            try {
                StoredSchedule _ = StoredSchedule.read(vm);
            } catch (IOException e) {
                all.add(
                        ScheduleInfo.unreadable(
                                vm.title(),
                                vm.id(),
                                "cannot read %s: %s; delete it, and set the schedule again."
                                        .formatted(
                                                vm.folder().resolve(StoredSchedule.FILE),
                                                Reasons.of(e))));
            }
        }
    }

    private void addOtherMembers(
            ScheduleBook current, Map<String, String> names, List<ScheduleInfo> all)
            throws InterruptedException {
        Set<String> silent = new HashSet<>(members.others());
        for (String member : members.others()) {
            try {
                if (members.isAlive(member)) {
                    all.addAll(members.service(member).schedules(false));
                    silent.remove(member);
                }
            } catch (CommandException e) {
                Log.debug(Schedules.class, "the schedules of node '%s'".formatted(member), e);
            }
        }
        if (members.cluster() == null || current.plans().isEmpty()) {
            return;
        }
        List<Target> targets = new ArrayList<>(members.vms());
        targets.add(Target.ofCluster(members.clusterId()));
        for (Duty duty : Duty.of(current, targets)) {
            String problem =
                    duty.target().node() instanceof String node && silent.contains(node)
                            ? "node '%s' does not answer; see 'queztl cluster status'."
                                    .formatted(node)
                            : null;
            all.add(
                    duty.info(
                            names, null, null,
                            problem)); // shown only if its node has not listed it
        }
    }

    private static void addUnmatched(
            ScheduleBook current, Map<String, String> names, List<ScheduleInfo> all) {
        current.plans()
                .forEach((name, plan) -> {
                    List<ScheduleInfo> found =
                            all.stream().filter(each -> name.equals(each.schedule())).toList();
                    String end = "run 'queztl backup schedule --off --name %s'.".formatted(name);
                    Map<String, @Nullable String> problems = new TreeMap<>();
                    for (String vm : plan.selection().vms()) {
                        if (found.stream()
                                .noneMatch(each ->
                                        each.id().equals(plan.idOf(vm))
                                                || (!plan.byId() && each.vm().equals(vm)))) {
                            problems.put(
                                    vm,
                                    "VM '%s' has been deleted; to back up another VM of that name, set the schedule again with --replace, or else %s"
                                            .formatted(vm, end));
                        }
                    }
                    if (found.isEmpty() && problems.isEmpty()) {
                        problems.put(
                                plan.selection().toString(),
                                plan.selection().all()
                                        ? null
                                        : "no VM matches %s; create one, or %s"
                                                .formatted(plan.selection(), end));
                    }
                    Entry entry = Objects.requireNonNull(current.schedules().get(name));
                    problems.forEach((wanted, problem) -> {
                        Target none = new Target(wanted, wanted, Map.of(), false, null);
                        all.add(new Duty(name, entry, none).info(names, null, null, problem));
                    });
                });
    }
}
