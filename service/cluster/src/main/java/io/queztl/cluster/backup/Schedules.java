package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.linux.Sha256;
import io.queztl.store.backup.BackupResults;
import io.queztl.store.backup.ScheduleBook;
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
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Sets, removes and lists the schedules of a node and its cluster. Thread-safe. */
final class Schedules {
    private final VmStore vms;
    private final Members members;
    private final SharedBook book;
    private final Results results;
    private final InstantSource clock;

    Schedules(VmStore vms, Members members, SharedBook book, Results results, InstantSource clock) {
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
        adoptAll();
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
                        0);
        String name = nameFor(book.read(), plan.selection(), plan.place());
        if (!book.read().plans().containsKey(name)) {
            String change = book.edit(now -> now.with(name, plan, clock.instant())).change(name);
            Target target = new Target(vm.title(), vm.id(), Map.of(), false, null);
            results.record(
                    new Duty(name, change, plan, target),
                    false,
                    new BackupResults.Progress(stored.succeeded(), stored.problem()));
        }
    }

    /** All nodes derive the same name, so the same command on several makes one schedule. */
    private static String nameFor(ScheduleBook book, VmSelection selection, BackupPlace place) {
        List<String> existing = named(book, selection, place);
        String stem = selection.toString().replaceAll("[^\\w.]+", "-").replaceFirst("^-", "");
        if (!existing.isEmpty()) {
            return existing.getFirst();
        }
        // A schedule keeps its name when its selection or place changes.
        return Stream.iterate(Sha256.hex(selection + " " + place.key()), Sha256::hex)
                .map(hash -> "%.40s-%.8s".formatted(stem, hash))
                .filter(name -> !book.plans().containsKey(name))
                .findFirst()
                .orElseThrow();
    }

    private static List<String> named(
            ScheduleBook book, VmSelection selection, @Nullable BackupPlace place) {
        SortedMap<String, Plan> plans = book.plans();
        plans.values()
                .removeIf(plan ->
                        !plan.selection().equals(selection)
                                || (place != null && !place.key().equals(plan.place().key())));
        return List.copyOf(plans.keySet());
    }

    /**
     * Returns the selection of the schedule that has followed a VM under an earlier name; or else
     * the given one.
     */
    VmSelection asStored(
            VmSelection selection, Map<String, String> ids, @Nullable BackupPlace place) {
        ScheduleBook current = book.read();
        if (ids.size() == 1 && named(current, selection, place).isEmpty()) {
            for (Plan plan : current.plans().values()) {
                if (plan.selection().vms().size() == selection.vms().size()
                        && plan.selection().named(selection.vms()).equals(selection)
                        && plan.ids().values().containsAll(ids.values())
                        && (place == null || place.key().equals(plan.place().key()))) {
                    return plan.selection();
                }
            }
        }
        return selection;
    }

    /** Returns whether a schedule names a VM. */
    boolean mentions(String vm) {
        return book.read().plans().values().stream()
                .anyMatch(plan -> plan.selection().vms().contains(vm));
    }

    /** Catches up with the other members and with VMs' folders, before a change. */
    void refresh() {
        adoptAll();
        book.exchange();
    }

    /** A client that changes a schedule by its name knows the place only as it is listed. */
    ScheduleRequest withStoredSecrets(ScheduleRequest request) {
        return request.name() instanceof String name
                        && book.read().plans().get(name) instanceof Plan old
                        && request.place().variables().isEmpty()
                        && request.place().location().equals(old.place().toString())
                ? new ScheduleRequest(
                        name,
                        request.selection(),
                        old.place(),
                        request.everySeconds(),
                        request.keep(),
                        request.verifyEverySeconds())
                : request;
    }

    /**
     * Stores a schedule, and returns its name.
     *
     * @param selection in place of the request's, with names for ids
     */
    String set(
            ScheduleRequest request,
            VmSelection selection,
            Map<String, String> ids,
            Consumer<String> warnings) {
        BackupPlace place = request.place();
        String name =
                request.name() instanceof String given
                        ? given
                        : nameFor(book.read(), asStored(selection, ids, place), place);
        Plan old = book.read().plans().get(name);
        Retention keep = null;
        if (request.keep() instanceof RetentionChange given) {
            keep = given.over(old == null ? null : old.keep());
            if (keep.exceeds(given)) {
                warnings.accept(
                        "schedule '%s' keeps %s, partly as before; give 0 to end a part"
                                .formatted(name, keep.nonZero()));
            }
        }
        long verify =
                Objects.requireNonNullElse(
                        request.verifyEverySeconds(), old == null ? 0 : old.verifyEverySeconds());
        Plan plan = new Plan(selection, ids, place, request.everySeconds(), keep, verify);
        book.edit(now -> now.with(name, plan, clock.instant()));
        if (old != null
                && !(old.selection().equals(selection) && old.place().key().equals(place.key()))) {
            warnings.accept(
                    "schedule '%s' was for %s to %s, and is replaced"
                            .formatted(name, old.selection(), old.place()));
        }
        share(warnings);
        return name;
    }

    void remove(String name, Consumer<String> warnings) {
        if (!book.read().plans().containsKey(name)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no schedule '%s'; 'queztl backup schedule' lists them."
                            .formatted(name));
        }
        book.edit(now -> now.with(name, null, clock.instant()));
        share(warnings);
    }

    /** Removes the schedules that have exactly this selection, and returns their names. */
    List<String> remove(
            VmSelection selection, @Nullable BackupPlace place, Consumer<String> warnings) {
        List<String> names = named(book.read(), selection, place);
        for (String name : names) {
            book.edit(now -> now.with(name, null, clock.instant()));
        }
        share(warnings);
        return names;
    }

    private void share(Consumer<String> warnings) {
        for (String member : book.exchange()) {
            warnings.accept(
                    "node '%s' does not answer, and follows its earlier schedules until it does"
                            .formatted(member));
        }
    }

    /**
     * Lists what this node does, and the schedules that find nothing to do.
     *
     * @param allNodes also what the other members do
     */
    List<ScheduleInfo> list(boolean allNodes, Scheduler scheduler) throws InterruptedException {
        List<ScheduleInfo> all = new ArrayList<>();
        ScheduleBook current;
        try {
            duties().forEach(duty -> all.add(scheduler.info(duty)));
            current = book.read();
        } catch (CommandException e) {
            all.add(ScheduleInfo.unreadable("--all", "--all", String.valueOf(e.getMessage())));
            current = ScheduleBook.EMPTY;
        }
        addUnreadable(all);
        if (allNodes) {
            addOtherMembers(current, all);
        }
        if (allNodes || members.cluster() == null) {
            addUnmatched(current, all);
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

    private void addOtherMembers(ScheduleBook current, List<ScheduleInfo> all)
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
            all.add(duty.info(null, null, problem)); // shown only if its node has not listed it
        }
    }

    private static void addUnmatched(ScheduleBook current, List<ScheduleInfo> all) {
        current.plans()
                .forEach((name, plan) -> {
                    List<ScheduleInfo> found =
                            all.stream().filter(each -> name.equals(each.schedule())).toList();
                    List<String> missing = new ArrayList<>(plan.selection().vms());
                    for (ScheduleInfo each : found) {
                        missing.removeIf(
                                vm -> vm.equals(each.vm()) || each.id().equals(plan.ids().get(vm)));
                    }
                    if (found.isEmpty() && missing.isEmpty()) {
                        missing.add(plan.selection().toString());
                    }
                    for (String wanted : missing) {
                        Target none = new Target(wanted, wanted, Map.of(), false, null);
                        String problem =
                                "no VM matches %s; create one, or run 'queztl backup schedule --off --name %s'."
                                        .formatted(wanted, name);
                        all.add(
                                new Duty(name, "", plan, none)
                                        .info(null, null, plan.selection().all() ? null : problem));
                    }
                });
    }
}
